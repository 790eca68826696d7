package sales

import (
	"net/http"

	"turnout/admin/route"
	"turnout/sales/salesapi"
)

// importConversions records the conversions in the request body.
func (a *API) importConversions(w *route.Response, r *route.Request) error {
	m, err := a.importMapping(r, salesapi.MappingOfConversions)
	if err != nil {
		return err
	}
	o := salesapi.ConversionTableOptions{TableMapping: m.TableMapping}
	if o.DryRun, err = r.Bool("dry_run"); err != nil {
		return err
	}
	if o.OnlyNew, err = r.Bool("only_new"); err != nil {
		return err
	}
	if err := r.CheckEncoding(); err != nil {
		return err
	}
	n := newTableResult()
	err = a.ConversionFiles.Import(r.Context(), a.Router.TableSource(w, r), o, &n)
	a.Router.Logger.Info("import of conversions", "by", r.Caller.ID, "dry_run", o.DryRun, "booked", n.Booked, "changed", n.Changed,
		"duplicates", n.Duplicates, "ignored", n.Ignored, "rejected", n.Rejected, "error", err)
	if err != nil {
		return route.TableProblem(err)
	}
	if err := a.finishImport(w, r, m, o.DryRun, &n); err != nil {
		return err
	}
	return w.JSON(http.StatusOK, n)
}
