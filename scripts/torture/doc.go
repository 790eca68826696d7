// Command torture runs three voters and a replica on machines of a small world of its
// own, lets eight clients write and read while wires are cut, processes killed and
// disks hung, and holds what they were told against what one table could have said.
//
//	torture [-rounds N] [-seed S] [-faults a,b,…] [-duration D] [-turnout FILE]
//	torture -plant NAME
//
// It needs root, Linux with /dev/net/tun, and the programs ip, ss, mount, mkfs.ext4 and
// fsfreeze. Two runs beside each other do not meet. What it found is printed as Markdown;
// evidence of a violation is kept in -out. Its exit status is 0 if it found none, 1 if it
// found one, 2 if the run proves nothing. Run it with -help for all flags.
//
// # A round
//
//  1. The clients begin: six keep to a voter, two roam over all nodes. They put, replace
//     and delete links on condition and without, and read them linearizably, on ten slugs
//     that all fight for and on slugs of their own.
//  2. A few links are timed from their acknowledgement to the answer on every node.
//  3. One to three faults of different classes happen, and are undone.
//  4. Everything is healed. Every node must be what it should be, and take a write.
//  5. The clients end. Every slug they fought for is read through every node.
//  6. The judgement: one order must explain all answers on each slug; all tables must be
//     equal, hold every acknowledged write and no deleted one; no process may have ended
//     by itself; the known links, read on every running node every 10 ms all the time,
//     must have got no wrong and no missing answer.
//
// The figures that the documentation publishes come from a run like
//
//	torture -rounds 300 -faults cut-leader,cut-leader,kill-leader,kill-leader,pause,one-way
//	torture -rounds 100
//	torture -rounds 0 -import 1000000
//
// which takes about a quarter of a minute for each round. In the first kind of run, on two overloaded cores,
// each node served a write 2 ms after it was acknowledged (p99 121 ms), and the slowest voter answered a redirect
// within 1 ms (p99 27 ms). scripts/test e2e plays five rounds.
//
// A round in which the clients got less than -min-rate answers a second, before the faults
// or after healing, is void and does not count.
//
// # Faults
//
// Their catalogue is in faults.go: wires (one fault at a time), processes, disks and
// members. A fault that could not be made to happen is counted as such and proves nothing.
//
// # Planted bugs
//
// With -plant the binary is built with one bug of the package plant in it, and the run
// succeeds only if it finds a violation: a torture that can't catch bugs proves nothing. stale-read is
// found in the first round and ack-before-commit in about five; vote-not-persisted takes -single -faults kill-voted.
//
// # Packages
//
// world makes the machines, wires and disks; cluster runs Turnout on them; client calls
// it; watch follows links on each node; history judges what clients were told; plant builds
// programs with a bug. This package draws the faults, measures, and reports.
package main
