package clicklog

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

// A Report describes the contents of a log directory. It is the result of [Check].
type Report struct {
	Log     string       `json:"log"`  // the log's ID
	Node    string       `json:"node"` // node name in the newest segment
	Files   []FileReport `json:"files"`
	First   Offset       `json:"first"` // 0 if the log has no records
	Last    Offset       `json:"last"`
	Records uint64       `json:"records"`
	// Missing is the number of offsets that have no record. It includes records that are missing at
	// the start of the oldest segment, before First.
	Missing uint64      `json:"missing"`
	Gaps    [][2]Offset `json:"gaps"` // inclusive ranges of missing offsets

	// InRing is the number of records that are in the ring but not yet in a segment. The running
	// node, or the next call to Open, writes them to disk.
	InRing uint64 `json:"in_ring"`

	// base is the offset at which the log should start. It is 0 until a segment has been added.
	base uint64
}

// A FileReport describes one file in a log directory.
type FileReport struct {
	Name    string `json:"name"`
	Bytes   int64  `json:"bytes"`
	First   Offset `json:"first"` // 0 if the file has no records
	Last    Offset `json:"last"`
	Records uint64 `json:"records"`
	// Sealed reports whether the segment has a footer. It is false while the segment is being
	// written, and after a crash or a failed write.
	Sealed bool `json:"sealed"`
	Packed bool `json:"packed"` // whether the segment is compressed

	Problems []Problem `json:"problems"` // findings that indicate damage
	Notes    []Problem `json:"notes"`    // harmless findings
}

// A Problem is a finding in a file.
type Problem struct {
	Byte   int64  `json:"byte"`   // position in the file
	Offset Offset `json:"offset"` // the affected record, or 0 if there is none
	What   string `json:"what"`   // description of the finding and its consequences
}

// OK reports whether nothing is damaged and no record is missing.
func (r *Report) OK() bool {
	for _, f := range r.Files {
		if len(f.Problems) > 0 {
			return false
		}
	}
	return r.Missing == 0
}

// Check reads every record of the log in dir and returns a report. It modifies nothing and takes no
// locks, so it can run while a node is writing the log. Damage is described in the report; Check
// returns an error only if a file can't be read at all or ctx is done.
func Check(ctx context.Context, dir string) (Report, error) { return check(ctx, osFS{}, dir) }

func check(ctx context.Context, fsys filesystem, dir string) (Report, error) {
	a, err := openOffline(fsys, dir)
	if err != nil {
		return Report{}, fmt.Errorf("check click log: %w", err)
	}
	report := Report{Log: hex.EncodeToString(a.l.id[:])}
	if a.stateProblem != "" {
		report.Files = append(report.Files, FileReport{Name: stateName, Problems: []Problem{{What: a.stateProblem}}})
	}
	for i, c := range a.files {
		if err := ctx.Err(); err != nil {
			return report, fmt.Errorf("check click log: %w", err)
		}
		if c.node != "" {
			report.Node = c.node
		}
		f, found, err := a.check(i)
		if errors.Is(err, fs.ErrNotExist) {
			if a.wasDeleted(c) {
				report.base = 0 // Retention deleted it, so the log now starts at the next segment.
			}
			continue
		}
		if err != nil {
			return report, fmt.Errorf("check %s: %w", c.name(), err)
		}
		report.Files = append(report.Files, f)
		report.addSegment(found, c.base)
	}
	report.Files = append(report.Files, a.otherFiles...)
	report.InRing = a.countRingRecords(uint64(report.Last))
	if last := report.Last + Offset(report.InRing); last < a.durable && report.InRing == 0 {
		report.addMissing(span{uint64(last) + 1, uint64(a.durable)})
	}
	return report, nil
}

// addSegment adds the scan results of the segment that should start at offset base. Segments must
// be added in order.
func (r *Report) addSegment(found scanSummary, base uint64) {
	if r.base == 0 {
		r.base = base
	}
	if found.count == 0 {
		return
	}
	if next := max(uint64(r.Last)+1, r.base); found.first > next {
		found.holes = append([]hole{{missing: span{next, found.first - 1}}}, found.holes...)
	}
	for _, h := range found.holes {
		r.addMissing(h.missing)
	}
	if r.First == 0 {
		r.First = Offset(found.first)
	}
	r.Last = max(r.Last, Offset(found.last))
	r.Records += found.count
}

// addMissing records p as missing, except for offsets that were already recorded.
func (r *Report) addMissing(p span) {
	if n := len(r.Gaps); n > 0 {
		p.From = max(p.From, uint64(r.Gaps[n-1][1])+1)
	}
	if p.From <= p.To {
		r.Gaps = append(r.Gaps, [2]Offset{Offset(p.From), Offset(p.To)})
		r.Missing += p.count()
	}
}

// Dump calls fn for each record of the log in dir, in order, starting at offset from. It also
// passes the name of the node that owns the log. The payload is valid only until fn returns. If fn
// returns an error, Dump stops and returns that error.
//
// Dump reads all records in the segment files, whether or not they are durable, but not records
// that are only in the ring. It modifies nothing and takes no locks.
func Dump(dir string, from Offset, fn func(r Record, node string) error) error {
	a, err := openOffline(osFS{}, dir)
	if err != nil {
		return fmt.Errorf("dump click log: %w", err)
	}
	next := uint64(max(1, from))
	for i, c := range a.files {
		if i+1 < len(a.files) && a.files[i+1].base <= next {
			continue
		}
		_, err := a.walk(i, func(f frame) error {
			if f.offset < next {
				return nil
			}
			next = f.offset + 1
			return fn(Record{Offset: Offset(f.offset), Payload: f.payload, Clicks: f.clicks}, c.node)
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// An offlineLog gives read-only access to the files of a log without opening the log.
type offlineLog struct {
	// l is not an open log. It provides only the log's ID and the file system.
	l            *Log
	files        []*candidate
	otherFiles   []FileReport
	ringPath     string
	clean        bool   // whether the log was closed cleanly
	durable      Offset // durable offset from the state file, or 0 if unknown
	stateProblem string
}

// oldestBase returns the base offset of the oldest segment in dir, or 0 if there are no segments.
// If a node is running, the result may belong to a segment that is about to be deleted.
func oldestBase(fsys filesystem, dir string) (Offset, error) {
	infos, err := fsys.list("list:log", dir)
	if err != nil {
		return 0, err
	}
	l := &Log{fs: newReadOnlySalvageFS(fsys)}
	for _, info := range infos {
		base, ok := parseSegmentName(info.Name())
		if !ok {
			continue
		}
		_, err := l.readCandidate(filepath.Join(dir, info.Name()), base, info)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted since the directory was listed
		}
		if err != nil {
			return 0, err
		}
		return Offset(base), nil
	}
	return 0, nil
}

// openOffline reads the state file and the segment headers of the log in dir.
func openOffline(fsys filesystem, dir string) (*offlineLog, error) {
	a := &offlineLog{l: &Log{fs: newReadOnlySalvageFS(fsys)}}
	st, err := loadState(a.l.fs, dir)
	known := err == nil
	switch {
	case known:
		a.l.id, _ = st.logID()
		a.ringPath = st.Ring
		a.clean = st.Clean
		a.durable = Offset(st.Durable)
	case errors.Is(err, errBadState):
		a.stateProblem = "its checksum does not match: counters may be lost, records are not"
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	}
	infos, err := a.l.fs.list("list:log", dir)
	if err != nil {
		return nil, err
	}
	for _, info := range infos {
		base, ok := parseSegmentName(info.Name())
		if !ok {
			a.noteOtherFile(info)
			continue
		}
		c, err := a.l.readCandidate(filepath.Join(dir, info.Name()), base, info)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if !known && c.headerOK {
			a.l.id, known = c.log, true
		}
		a.files = append(a.files, c)
	}
	a.l.seed = seedOf(a.l.id)
	return a, nil
}

// noteOtherFile adds a note to the report if info describes a known file that is not a segment.
func (a *offlineLog) noteOtherFile(info fs.FileInfo) {
	what := ""
	switch name := info.Name(); {
	case strings.HasSuffix(name, brokenSuffix):
		what = "kept from an earlier recovery; delete it when you no longer need it"
	case strings.HasSuffix(name, tempSuffix):
		what = "a temporary file, in use or left by a crash; the next start removes it"
	case name == SpareName:
		what = "room for the segment to come; it holds no record"
	default:
		return
	}
	a.otherFiles = append(a.otherFiles, FileReport{Name: info.Name(), Bytes: info.Size(), Notes: []Problem{{What: what}}})
}

// A segmentScan is the result of reading a whole segment.
type segmentScan struct {
	scanSummary
	footer       *footer
	packed       bool
	indexProblem string // description of damage to the index, if any
	fileEnd      int64  // file position after the last record
	plainSize    int64  // uncompressed size of the segment
}

// walk scans the i'th segment and calls fn, if not nil, for each frame. The positions of the
// returned holes are file positions.
func (a *offlineLog) walk(i int, fn func(frame) error) (segmentScan, error) {
	c := a.files[i]
	f, err := a.l.openSegment(c.path)
	if err != nil {
		return segmentScan{}, err
	}
	defer f.Close()
	w := segmentScan{packed: f.packed, indexProblem: f.indexProblem, plainSize: f.plainSize}
	limit := f.plainSize
	if validEnd, ok := a.recordedEnd(i); ok && !f.leadsUpTo(c.base, a.files[i+1].base) {
		limit = min(limit, validEnd)
	}
	if foot, ok := f.footer(c.base, limit); ok {
		w.footer, limit = &foot, foot.at
	}
	if w.scanSummary, err = newScanner(f, headerBytes, limit, c.base).walk(0, fn); err != nil {
		return w, err
	}
	w.end = max(w.end, headerBytes)
	if last := max(w.last, c.base-1); w.footer != nil && last < w.footer.last {
		w.holes = append(w.holes, hole{w.end, span{last + 1, w.footer.last}})
	}
	for i := range w.holes {
		w.holes[i].at = f.filePos(w.holes[i].at)
	}
	w.fileEnd = f.filePos(w.end)
	return w, nil
}

// wasDeleted reports whether a running node deleted the segment c after the directory was listed.
// It relies on retention deleting the oldest segments first.
func (a *offlineLog) wasDeleted(c *candidate) bool {
	oldest, err := oldestBase(a.l.fs, filepath.Dir(c.path))
	return err == nil && uint64(oldest) > c.base
}

// recordedEnd returns the end of the i'th segment as recorded in the header of the next segment. It
// returns false if there is no such header.
func (a *offlineLog) recordedEnd(i int) (int64, bool) {
	if i+1 == len(a.files) || !a.files[i+1].headerOK || a.files[i+1].prevBase != a.files[i].base {
		return 0, false
	}
	return a.files[i+1].prevEnd, true
}

// check scans the i'th segment and describes any damage.
func (a *offlineLog) check(i int) (FileReport, scanSummary, error) {
	c := a.files[i]
	w, err := a.walk(i, nil)
	if err != nil {
		return FileReport{}, w.scanSummary, err
	}
	r := FileReport{
		Name: c.name(), Bytes: c.bytes.Load(), Sealed: w.footer != nil, Packed: w.packed,
		First: Offset(w.first), Last: Offset(w.last), Records: w.count,
	}
	if !c.headerOK {
		r.addProblem(0, 0, "the header is damaged: no records are lost, since they can be read without it")
	} else if c.log != a.l.id {
		r.addProblem(0, 0, "the file belongs to another log: its records are ignored")
	}
	if w.indexProblem != "" {
		r.addProblem(w.fileEnd, 0, w.indexProblem)
	}
	for _, h := range w.holes {
		what := "the bytes of records %d to %d are damaged: they are lost, and a gap record tells the sinks"
		if w.packed {
			what = "the block that holds records %d to %d is damaged: they are lost, and a gap record tells the sinks"
		}
		r.addProblem(h.at, h.missing.From, fmt.Sprintf(what, h.missing.From, h.missing.To))
	}
	next := i+1 < len(a.files)
	switch validEnd, ok := a.recordedEnd(i); {
	case w.footer != nil:
	case ok && w.end < validEnd:
		r.addProblem(w.fileEnd, max(w.last, c.base-1)+1,
			fmt.Sprintf("the next segment says that records reach up to byte %d: those after record %d are lost", validEnd, max(w.last, c.base-1)))
	case next && w.end < w.plainSize:
		r.addNote(w.fileEnd, "what follows is left over from a write that failed or never finished, and was written again")
	case w.end < w.plainSize:
		r.addNote(w.fileEnd, "what follows is being written, or is the torn tail of a crash: the next start decides")
	}
	return r, w.scanSummary, nil
}

func (r *FileReport) addProblem(at int64, offset uint64, what string) {
	r.Problems = append(r.Problems, Problem{Byte: at, Offset: Offset(offset), What: what})
}

func (r *FileReport) addNote(at int64, what string) {
	r.Notes = append(r.Notes, Problem{Byte: at, What: what})
}

// countRingRecords returns the number of records in the ring whose offset is greater than last. It
// works on a copy of the ring. The copy may be inconsistent if a node is appending, so only
// complete records are counted.
func (a *offlineLog) countRingRecords(last uint64) uint64 {
	boot, err := bootID()
	if a.ringPath == "" || err != nil {
		return 0
	}
	paths := []string{a.ringPath}
	// Like Open, search only after a crash. Otherwise, another ring with the log's ID belongs to a
	// copy of the directory.
	if !a.clean {
		paths = append(paths, findRings(filepath.Dir(a.ringPath), a.l.id)...)
	}
	for _, path := range paths {
		mem, err := readAll(a.l.fs, "read:ring", path, maxRingFileBytes)
		if err != nil {
			continue
		}
		ring, _, err := adoptRing(mem, ringIdentity{log: a.l.id, boot: boot})
		if err == nil && ring.next-1 > last {
			return ring.next - 1 - last
		}
	}
	return 0
}

const maxRingFileBytes = 4 << 30
