package admin_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/santhosh-tekuri/jsonschema/v6"
)

// parseSpec parses openapi.yaml once for all tests, because parsing is slow.
var parseSpec = sync.OnceValues(func() (*openapi3.T, error) {
	return openapi3.NewLoader().LoadFromFile("openapi.yaml")
})

func loadSpec(t testing.TB) *openapi3.T {
	t.Helper()
	spec, err := parseSpec()
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// checkSpec validates a response against the specification, and also the request if it succeeded.
func (a *testServer) checkSpec(c call, got result) {
	a.t.Helper()
	if _, err := strconv.ParseUint(got.header.Get("Turnout-Index"), 10, 64); err != nil {
		a.t.Errorf("%s %s: Turnout-Index is %q", c.method, c.path, got.header.Get("Turnout-Index"))
	}
	req := a.request(context.Background(), c)
	pattern, param, err := findRoute(req)
	if err != nil || c.method == http.MethodHead {
		return
	}
	in := operation(a.t, a.spec, req, pattern, param)
	if got.status < 400 {
		if err := validateRequest(in, c.body); err != nil {
			a.t.Errorf("%s %s: request was taken, the specification says: %v", c.method, c.path, err)
		}
	}
	if err := validateResponse(in, got); err != nil {
		a.t.Errorf("%s %s: answer %d is not as specified: %v\n%s", c.method, c.path, got.status, err, got.body)
	}
}

func validateRequest(in *openapi3filter.RequestValidationInput, body string) error {
	specified := in.Route.Operation.RequestBody
	in.Options.ExcludeRequestBody = specified != nil && body != "" && isJSON(in.Request.Header)
	if err := openapi3filter.ValidateRequest(context.Background(), in); err != nil || !in.Options.ExcludeRequestBody {
		return err
	}
	return validateJSON(specified.Value.Content, in.Request.Header, body)
}

func validateResponse(in *openapi3filter.RequestValidationInput, got result) error {
	responses := in.Route.Operation.Responses
	specified := cmp.Or(responses.Status(got.status), responses.Default())
	in.Options.ExcludeResponseBody = specified != nil && isJSON(got.header)
	out := &openapi3filter.ResponseValidationInput{RequestValidationInput: in, Status: got.status, Header: got.header, Options: in.Options}
	out.SetBodyBytes([]byte(got.body))
	if err := openapi3filter.ValidateResponse(context.Background(), out); err != nil || !in.Options.ExcludeResponseBody {
		return err
	}
	return validateJSON(specified.Value.Content, got.header, got.body)
}

// operation returns the validation input for req's operation in the specification.
func operation(t testing.TB, spec *openapi3.T, req *http.Request, pattern, param string) *openapi3filter.RequestValidationInput {
	t.Helper()
	pattern = strings.ReplaceAll(pattern, "...", "")
	item := spec.Paths.Value(pattern)
	if item == nil || item.GetOperation(req.Method) == nil {
		t.Fatalf("%s %s is not in the specification", req.Method, pattern)
	}
	in := &openapi3filter.RequestValidationInput{
		Request:     req,
		QueryParams: req.URL.Query(),
		Route:       &routers.Route{Spec: spec, Path: pattern, PathItem: item, Method: req.Method, Operation: item.GetOperation(req.Method)},
		Options:     &openapi3filter.Options{IncludeResponseStatus: true, MultiError: true, AuthenticationFunc: openapi3filter.NoopAuthenticationFunc},
	}
	if _, rest, ok := strings.Cut(pattern, "{"); ok {
		name, _, _ := strings.Cut(rest, "}")
		in.PathParams = map[string]string{name: param}
	}
	return in
}

// isJSON reports whether the body that comes with header is a JSON value.
func isJSON(header http.Header) bool {
	mediaType, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	return mediaType == "application/json" || strings.HasSuffix(mediaType, "+json")
}

// validateJSON validates a JSON body against the schema that content has for its type. Package
// openapi3filter can do that too, but it compiles the schema again for each body, which takes longer
// than all the rest of a test.
func validateJSON(content openapi3.Content, header http.Header, body string) error {
	media := content.Get(header.Get("Content-Type"))
	switch {
	case len(content) == 0 || media != nil && media.Schema == nil:
		return nil
	case media == nil:
		return fmt.Errorf("the type %q is not specified", header.Get("Content-Type"))
	}
	schema, err := schemas.compile(media.Schema)
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

// A schemaCache compiles each schema of the specification once.
type schemaCache struct {
	mu       sync.Mutex
	compiler *jsonschema.Compiler // nil until it is first needed
	compiled map[*openapi3.SchemaRef]*jsonschema.Schema
}

var schemas = schemaCache{compiled: map[*openapi3.SchemaRef]*jsonschema.Schema{}}

func (c *schemaCache) compile(ref *openapi3.SchemaRef) (*jsonschema.Schema, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if schema := c.compiled[ref]; schema != nil {
		return schema, nil
	}
	if c.compiler == nil {
		c.compiler = jsonschema.NewCompiler()
		c.compiler.AssertFormat()
		spec, err := parseSpec()
		if err != nil {
			return nil, err
		}
		if err := c.add("components.json", map[string]any{"$defs": spec.Components.Schemas}); err != nil {
			return nil, err
		}
	}
	name := fmt.Sprintf("%p.json", ref)
	if err := c.add(name, ref); err != nil {
		return nil, err
	}
	schema, err := c.compiler.Compile(name)
	c.compiled[ref] = schema
	return schema, err
}

// add passes a schema to the compiler, with its references pointing to components.json.
func (c *schemaCache) add(name string, schema any) error {
	text, err := json.Marshal(schema)
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(strings.ReplaceAll(string(text), `"#/components/schemas/`, `"components.json#/$defs/`)))
	if err != nil {
		return err
	}
	return c.compiler.AddResource(name, value)
}

// An errorCounter counts the errors of a test instead of failing it.
type errorCounter struct {
	testing.TB
	errors int
}

func (c *errorCounter) Errorf(string, ...any) { c.errors++ }

func TestExchangesThatBreakTheSpecificationAreNoticed(t *testing.T) {
	a := newTestServer(t)
	put := call{method: "PUT", path: "/v1/links/a", body: jsonLink}
	created := a.do(put).want(t, 201, "")
	for name, spoil := range map[string]func(*call, *result){
		"type in the request":  func(c *call, _ *result) { c.body = `{"target":1}` },
		"no request body":      func(c *call, _ *result) { c.body = "" },
		"type in the response": func(_ *call, r *result) { r.body = strings.Replace(r.body, `"slug":"a"`, `"slug":1`, 1) },
		"format of a time":     func(_ *call, r *result) { r.body = strings.Replace(r.body, `"created_at":"`, `"created_at":"x`, 1) },
		"malformed response":   func(_ *call, r *result) { r.body = "{" },
		"media type":           func(_ *call, r *result) { r.header.Set("Content-Type", "application/other+json") },
		"status":               func(_ *call, r *result) { r.status = 500 },
	} {
		c, r, counter := put, result{created.status, created.header.Clone(), created.body}, &errorCounter{TB: t}
		spoil(&c, &r)
		(&testServer{t: counter, base: a.base, spec: a.spec}).checkSpec(c, r)
		if counter.errors == 0 {
			t.Errorf("%s: no error", name)
		}
	}
}
