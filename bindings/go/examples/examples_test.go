// The tests run the examples as a reader would: they start copies and kill some.
package examples

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Allows for a busy machine that is four times slower.
const patience = 90 * time.Second

type copies struct {
	t       *testing.T
	program string
	folder  string
	leading []string // Arguments that come before the addresses.
	members []string
	secret  string
	running map[int]*exec.Cmd
	lines   map[int]chan string
}

func build(t *testing.T, name string, leading ...string) *copies {
	c := &copies{t: t, folder: t.TempDir(), leading: leading, running: map[int]*exec.Cmd{},
		lines: map[int]chan string{}}
	c.program = filepath.Join(c.folder, name)
	if said, err := exec.Command("go", "build", "-o", c.program, "./"+name).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	c.members = freeAddresses(t)
	random := make([]byte, 32)
	rand.Read(random)
	c.secret = base64.StdEncoding.EncodeToString(random)
	t.Cleanup(func() {
		for number := range c.running {
			c.kill(number)
		}
	})
	return c
}

// freeAddresses returns addresses for three copies.
func freeAddresses(t *testing.T) []string {
	var addresses []string
	for i := 0; i < 3; i++ {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close() // All ports are open at the same time, so that they differ.
		addresses = append(addresses, listener.Addr().String())
	}
	return addresses
}

// start starts a copy. Copies are numbered from 1. Additional arguments come before those of the
// cluster.
func (c *copies) start(number int, more ...string) {
	arguments := append(append([]string{}, c.leading...), more...)
	arguments = append(arguments, c.members[number-1], strings.Join(c.members, ","))
	command := exec.Command(c.program, arguments...)
	command.Dir = c.folder
	command.Env = append(os.Environ(), "CLUSTER_SECRET="+c.secret)
	reader, writer := io.Pipe()
	command.Stdout, command.Stderr = writer, writer
	if err := command.Start(); err != nil {
		c.t.Fatal(err)
	}
	lines := make(chan string, 100000)
	go func() {
		for scanner := bufio.NewScanner(reader); scanner.Scan(); {
			lines <- scanner.Text()
		}
		close(lines)
	}()
	c.running[number], c.lines[number] = command, lines
	go func() {
		command.Wait()
		writer.Close()
	}()
}

func (c *copies) kill(number int) {
	c.running[number].Process.Kill()
	for range c.lines[number] {
	}
	delete(c.running, number)
}

// until reads the lines of a copy until `isLast` returns true for one.
func (c *copies) until(number int, isLast func(line string) bool) {
	c.t.Helper()
	deadline := time.After(patience)
	var said bytes.Buffer
	for {
		select {
		case line, more := <-c.lines[number]:
			if !more {
				c.t.Fatalf("copy %d ended; it said:\n%s", number, said.String())
			}
			said.WriteString(line + "\n")
			if isLast(line) {
				return
			}
		case <-deadline:
			c.t.Fatalf("copy %d said:\n%s", number, said.String())
		}
	}
}

func TestTheCounterSurvivesTheLossOfACopy(t *testing.T) {
	t.Parallel()
	c := build(t, "counter")
	for number := 1; number <= 3; number++ {
		c.start(number)
	}
	last := 0
	counted := func(atLeast int) func(string) bool {
		return func(line string) bool {
			// Date, time, "count", number, whether it was added, error.
			words := strings.Fields(line)
			if len(words) < 5 || words[4] != "true" {
				return false
			}
			count, err := strconv.Atoi(words[3])
			if err != nil || count <= last {
				t.Fatalf("%q after %d", line, last)
			}
			last = count
			return count >= atLeast
		}
	}
	c.until(1, counted(3))
	before := last
	c.kill(1)
	last = 0
	c.until(2, counted(before+3))
}

func TestEachTickIsDoneOnceWhileCopiesAreKilled(t *testing.T) {
	t.Parallel()
	c := build(t, "cronleader", "50ms")
	for number := 1; number <= 3; number++ {
		c.start(number)
	}
	by, leader := "", 0
	next := int64(0)
	// Checks the history that a copy prints from the beginning, and what follows later.
	told := func(line string) bool {
		rest := strings.TrimPrefix(line, "tick/")
		if rest == line {
			return false // A line of the log's own messages.
		}
		text, _, _ := strings.Cut(rest, ":")
		number, err := strconv.ParseInt(text, 10, 64)
		if err != nil || next != 0 && number != next {
			t.Fatalf("%q, and %d was to come", line, next)
		}
		next = number + 1
		by = line[strings.LastIndex(line, " ")+1:]
		for i, member := range c.members {
			if member == by {
				leader = i + 1
			}
		}
		return true
	}
	witness := 1
	for kills := 0; kills < 3; kills++ {
		ticks := 0
		c.until(witness, func(line string) bool {
			if told(line) {
				ticks++
			}
			return ticks == 20
		})
		killed := leader
		c.kill(killed) // The copy may be in the middle of a tick or between two.
		if killed == witness {
			witness = witness%3 + 1
			next = 0 // The new copy prints the history from its beginning.
		}
		c.until(witness, func(line string) bool { return told(line) && leader != killed })
		c.start(killed)
	}
	t.Logf("the last was %d, by copy %s", next-1, by)
}

func TestCopiesOfAServiceShareOneLimit(t *testing.T) {
	t.Parallel()
	const limit = 5
	c := build(t, "ratelimit", strconv.Itoa(limit), "1h")
	services := freeAddresses(t)
	for number := 1; number <= 3; number++ {
		c.start(number, services[number-1])
	}
	clients := 0
	// Returns how many requests of a new client are granted by these copies together.
	granted := func(copies ...int) int {
		clients++
		count := 0
		for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
			for _, copy := range copies {
				response, err := http.Get(fmt.Sprintf("http://%s/%d", services[copy-1], clients))
				if err != nil {
					time.Sleep(10 * time.Millisecond) // The copy does not listen yet.
					continue
				}
				response.Body.Close()
				switch response.StatusCode {
				case http.StatusOK:
					count++
				case http.StatusTooManyRequests:
					return count
				}
			}
		}
		t.Fatalf("client %d is never refused", clients)
		return 0
	}
	// Waits until the new copies have their shards, because a shard that moves starts to count from
	// zero.
	settle := func(copies ...int) {
		for right, deadline := 0, time.Now().Add(patience); right < 50; right++ {
			if count := granted(copies...); count != limit {
				right = 0
			}
			if time.Now().After(deadline) {
				t.Fatal("the copies do not agree on a limit")
			}
		}
	}
	settle(1, 2, 3)
	c.running[1].Process.Signal(syscall.SIGTERM)
	for range c.lines[1] { // The copy hands its shards over and ends.
	}
	delete(c.running, 1)
	settle(2, 3)
	c.start(1, services[0])
	settle(1, 2, 3)
	c.kill(2) // Two of three copies are a majority.
	settle(1, 3)
}
