// Package clickhouse implements a sink that inserts records into ClickHouse through its HTTP
// interface. It also generates the SQL that creates the tables and erases a person from them. The
// operator runs that SQL, so the sink needs only the right to insert.
//
// Each type of record has its own table. A record can be inserted more than once, and not always in
// the same batch. The tables therefore use ReplacingMergeTree, with a sorting key that all copies of
// a record share, and a query with FINAL counts each record once.
//
// Each insert has a random deduplication token, so ClickHouse never skips it as a repeat. Skipping
// would lose rows if the first insert was cut short, or if a rewind is meant to restore deleted rows.
package clickhouse

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"turnout/clicklog"
	"turnout/clicklog/click"
	"turnout/clicklog/sink/address"
	sinkhttp "turnout/clicklog/sink/http"
	"turnout/clicklog/sink/sinkerr"
)

// A Sink inserts records into the tables of one database.
type Sink struct {
	config
	tables []*table // in the order of tableNames
	closed bool
}

// A table sends the records of one type.
type table struct {
	sink    *sinkhttp.Sink
	records []clicklog.Record // its part of the current batch
}

// tableNames lists the tables in the order in which a batch is inserted.
var tableNames = []string{"gaps", "sales", "clicks"}

// tableOf returns the index in tableNames of the table for r. A damaged record goes with the clicks,
// and becomes a dead letter when it is encoded.
func tableOf(r clicklog.Record) int {
	switch click.RecordType(r.Payload) {
	case click.TypeGap:
		return 0
	case click.TypeConversion:
		return 1
	default:
		return 2
	}
}

// insertSettings is sent with each insert, because the defaults differ between versions and users.
const insertSettings = "wait_end_of_query=1" + // report errors in the status and the header
	"&async_insert=0" + // the records are already batched
	"&insert_distributed_sync=1" + // a Distributed table must not confirm rows that it has only queued
	"&max_partitions_per_insert_block=0" + // a quiet site's backlog can span more than 100 days
	"&date_time_input_format=best_effort" +
	"&input_format_skip_unknown_fields=1"

// New returns a sink for a URL of the form clickhouse://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE]. It
// doesn't connect. The default port is 8123, or 8443 with TLS. The parameters are:
//
//   - age: the longest time that a record waits for its batch to fill, 5s by default.
//   - timeout: the time limit for one insert, 30s by default.
//   - tls: on or off. The default is off, unless one of the following files is set.
//   - ca_file, cert_file, key_file: PEM files.
func New(a address.Address, userAgent string) (*Sink, error) {
	c, err := parse(a)
	if err != nil {
		return nil, fmt.Errorf("clickhouse URL: %w", err)
	}
	s := &Sink{config: c}
	for _, name := range tableNames {
		query := "query=" + url.QueryEscape("INSERT INTO "+identifier(c.database)+"."+name+" FORMAT JSONEachRow") + "&" + insertSettings
		sink, err := sinkhttp.New(c.endpoint, sinkhttp.Options{
			UserAgent: userAgent, Brief: true, Check: checkResponse,
			Prepare: func(req *http.Request) { req.URL.RawQuery = query + "&insert_deduplication_token=" + rand.Text() },
		})
		if err != nil {
			return nil, errors.Join(fmt.Errorf("clickhouse URL: %w", err), s.Close())
		}
		s.tables = append(s.tables, &table{sink: sink})
	}
	return s, nil
}

// checkResponse returns an error for a response without an exception header that would confirm or
// reject records, unless it is ClickHouse's confirmation of an insert.
func checkResponse(resp *http.Response, body []byte) error {
	status := resp.StatusCode
	if status/100 != 2 && status != http.StatusBadRequest && status != http.StatusUnprocessableEntity {
		return nil
	}
	if status != http.StatusOK || resp.Header.Get("X-ClickHouse-Summary") == "" {
		return errors.New("want a response from ClickHouse's HTTP interface, which is usually on port 8123, or on 8443 with tls=on")
	}
	if len(bytes.TrimSpace(body)) > 0 { // An exception after the headers is only in the body.
		return errors.New("want an empty response to an insert")
	}
	return nil
}

// String returns the URL with the user name and password replaced by "***".
func (s *Sink) String() string { return s.redacted }

// BatchLimits returns the maximum number of records and bytes in a batch, and the longest time that
// a record may wait for its batch to fill. Each insert creates a part that ClickHouse has to merge,
// so batches are larger than for other collectors.
func (s *Sink) BatchLimits() (records, size int, age time.Duration) { return 25_000, 8 << 20, s.age }

// Send inserts the records of b into their tables, one table at a time.
func (s *Sink) Send(ctx context.Context, b clicklog.Batch) error {
	if s.closed {
		return errors.New("send: sink is closed")
	}
	if len(b.Records) == 0 {
		return nil
	}
	for _, t := range s.tables {
		t.records = t.records[:0]
	}
	for _, r := range b.Records {
		t := s.tables[tableOf(r)]
		t.records = append(t.records, r)
	}
	result := &sinkerr.Partial{Settled: b.Records[len(b.Records)-1].Offset}
	for _, t := range s.tables {
		t.send(ctx, b.Node, result)
	}
	if result.Settled < b.Records[0].Offset {
		return result.Err
	}
	if result.Err == nil && len(result.Dead) == 0 {
		return nil
	}
	result.Dead = slices.DeleteFunc(result.Dead, func(d sinkerr.DeadRecord) bool { return d.Offset > result.Settled })
	slices.SortFunc(result.Dead, func(x, y sinkerr.DeadRecord) int { return cmp.Compare(x.Offset, y.Offset) })
	return result
}

// send inserts t.records, unless result shows that another table has failed. It lowers
// result.Settled to just before the first record that has to be retried.
func (t *table) send(ctx context.Context, node string, result *sinkerr.Partial) {
	if len(t.records) == 0 {
		return
	}
	settled := t.records[0].Offset - 1
	if result.Err == nil {
		result.Err = t.sink.Send(ctx, clicklog.Batch{Node: node, Records: t.records})
		if p, ok := errors.AsType[*sinkerr.Partial](result.Err); ok {
			settled = p.Settled
			result.Dead = append(result.Dead, p.Dead...)
			result.Err = p.Err
		}
	}
	if result.Err != nil {
		result.Settled = min(result.Settled, settled)
	}
}

// Close closes idle connections and releases the compressors.
func (s *Sink) Close() error {
	s.closed = true
	var err error
	for _, t := range s.tables {
		err = errors.Join(err, t.sink.Close())
	}
	return err
}
