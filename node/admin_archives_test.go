package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"turnout/api"
	"turnout/node/backups"
	"turnout/raftstore/state/datasets"
)

// noClickData is a [backups.Source] without datasets.
type noClickData struct{ backups.Source }

func (noClickData) Datasets(context.Context) []backups.Dataset { return nil }

// withClickData returns an archive with the same state, and the click data of source.
func withClickData(t *testing.T, archive string, source backups.Source) string {
	t.Helper()
	unpacked, err := backups.Unpack(strings.NewReader(archive), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	_, err = backups.WriteArchive(t.Context(), &b, source, func() (io.Reader, int64, error) {
		state, err := os.ReadFile(unpacked.StatePath)
		return bytes.NewReader(state), int64(len(state)), err
	})
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestInterruptedRestoreResumesOnlyWithTheSameBackup(t *testing.T) {
	t.Parallel()
	old, fresh := turnout.Start(t, "--node-id", "a"), turnout.Start(t, "--node-id", "fresh")
	openShop(old)
	clickFrom(old, 2)
	archive := old.Call(200, "GET", "/v1/backup?reports=true", "")
	old.Call(201, "PUT", "/v1/links/later", `{"target":"https://x.example/"}`)
	later := old.Call(200, "GET", "/v1/backup?reports=true", "")

	// Damage to the click data or to the state changes nothing.
	for _, at := range []int{2000, strings.LastIndex(archive, "x.example")} {
		damaged := []byte(archive)
		damaged[at] ^= 1
		fresh.Call(400, "POST", "/v1/restore", string(damaged))
	}

	// This has the same effect as a restore that is interrupted after the state.
	fresh.Call(200, "POST", "/v1/restore", withClickData(t, archive, noClickData{}))
	fresh.Call(409, "POST", "/v1/restore", later)
	if got := fresh.Call(200, "POST", "/v1/restore", archive); !strings.HasSuffix(strings.TrimSpace(got), `"resumed":true,"report_nodes":["a"]}`) {
		t.Errorf("the second step returned %s, want that it restored a", got)
	}
	fresh.Call(409, "POST", "/v1/restore", archive)
	waitClicks(fresh, "a:2", 0)
}

// unreadableNode is a [backups.Source] whose only dataset can't be read.
type unreadableNode struct{}

func (unreadableNode) Datasets(context.Context) []backups.Dataset {
	record := api.Encode(datasets.Dataset{Node: "b", Cluster: "c1", Number: 9, Until: time.Now(), Restored: true, Lost: true})
	return []backups.Dataset{{ID: "b@c1", Node: "b", Description: record}}
}

func (unreadableNode) Export(context.Context, string, []backups.File, func(backups.File, io.Reader) error) (json.RawMessage, error) {
	return nil, errors.New("not all members have been upgraded")
}
