//go:build cgo && !cluster_pure

package cluster

// #include "shim.h"
import "C"

import (
	"context"
	"errors"
	"strings"
	"time"
	"unsafe"
)

// NodeOptions are the options of a node. All copies of a program use the same ones, except for the
// Directory and the address where it Listens, "host:port".
//
// With Secret and Peers, the copies found or join a cluster that has its own CA and uses mutual
// TLS. The first Voters copies become members, and further ones only work: they use keys, pieces
// and calls, but store no log and get none of the cluster's private keys.
//
// On a runtime with its own certificates, an empty directory becomes a member's in one of three
// ways. With Founders 1, the node is a cluster of its own. With more Founders, it founds a cluster
// together with others that have the same settings, are found by Discovery and prove that they know
// the Secret; if that cluster exists already, it joins it. With Join, a token from `cluster members
// add`, it joins that token's cluster. Once the directory belongs to a member, these settings are
// ignored.
type NodeOptions struct {
	Directory string
	Listen    string // Empty: the address that the members know, or the port of the Peers.
	Founders  int
	// "10.0.0.1:7400,10.0.0.2:7400", "file:PATH", "dns:NAME:PORT" or "exec:COMMAND".
	Discovery string
	// With Peers, at least 32 characters that look random: see SecretFromEnvironment and MakeSecret.
	// With Founders, at least 16 bytes.
	Secret string
	Join   string
	Voters int // The number of voters that the cluster maintains. 0: 3.

	Agent         *AgentOptions // Nil: the node runs no tasks.
	IsNoMember    bool          // Run only an agent, without a registry.
	LeadsNoTasks  bool          // Serve no agents and schedulers. Must be the same at all members.
	OpensNoSocket bool          // Open no socket in the directory for the program `cluster`.
	Version       string        // The program's version, for lists.
	Log           Options       // Only the times and sizes are used.
	// Path of the key that encrypts secrets for tasks. All members need the same file. Empty: this
	// member launches no tasks that use secrets.
	SecretsKeyFile string
	// For requests that tools make through the socket of a node that is no member. Empty: none.
	Token string
	// Serves the web UI, on members only. Nil: no HTTP.
	Web *WebOptions
	// Creates or joins a cluster that has its own CA, instead of Founders or Join, or gives further
	// settings for Peers.
	Enrollment *Enrollment
	// The same for all copies, written like Discovery. The lowest addresses found the cluster
	// together, as many as there are Voters; a shorter list is founded by all that it names.
	Peers string
}

// AgentOptions are the settings for running tasks on this machine.
type AgentOptions struct {
	Directory  string   // Empty: inside the node's directory.
	Masters    []string // Empty: the node itself. Required if the node is not a member.
	Listen     string   // Serves the tasks' output. Empty: 127.0.0.1 with a free port.
	Hostname   string   // Empty: the system's hostname.
	Resources  string   // "cpus:4;mem:8192". Empty: this machine's.
	Supervisor string   // Path of cluster-supervisor. Empty: beside the program, else installed.
	NoCgroups  bool     // Do not enforce the tasks' resource limits.
}

// OtherMember is another member, or a process that is expected to become one.
type OtherMember struct {
	ID      uint64 // 0: not known yet.
	Address string
	Role    Role
	IsUp    bool
	Problem string // Why the member is not up.
}

// NodeStatus describes a node and its cluster.
type NodeStatus struct {
	State        NodeState
	Reason       string // Why the node does not serve.
	Advice       string // Tells an operator how to solve the problem.
	Cluster      uint64 // 0: the cluster has not formed.
	Self         uint64
	Leader       uint64 // 0: no leader is known.
	IsLeader     bool
	Address      string // Where the node listens.
	Voters       int    // Members that count for a majority.
	VotersUp     int    // Voters that are up.
	Others       []OtherMember
	Agent        string // The agent's id. Empty: the node runs no tasks.
	AgentProblem string // Why the agent is not registered with a master.
}

func (s NodeStatus) String() string {
	text := s.State.String()
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	if s.Advice != "" {
		text += "; " + s.Advice
	}
	return text
}

// Node is this process' place in a cluster of the program's copies.
type Node struct {
	part
	registry    *Registry
	client      *connection   // Opened by the first call of Client.
	failed      chan struct{} // Closed when the node has failed for good.
	err         error         // Set before `failed` is closed.
	stopAsked   chan bool
	ownsRuntime bool
}

// OpenNode opens a node with a Secret and Peers, or with an Enrollment, on a runtime of its own,
// which closes with the node.
//
// The first open of a directory blocks until the cluster exists and has admitted the node. The
// context ends only that wait; without a deadline it lasts 10 minutes at most. After a deadline the
// error says what is missing, and the open may be repeated.
//
// For a Logger or other uses of the runtime, open one that is Managed and call its OpenNodeContext.
func OpenNode(ctx context.Context, options NodeOptions) (*Node, error) {
	runtime, err := NewRuntime(RuntimeOptions{Managed: true})
	if err != nil {
		return nil, err
	}
	node, err := runtime.OpenNodeContext(ctx, options)
	if err != nil {
		runtime.Close()
		return nil, err
	}
	node.ownsRuntime = true
	return node, nil
}

// OpenNode is OpenNodeContext with a context that never ends.
func (r *Runtime) OpenNode(options NodeOptions) (*Node, error) {
	return r.OpenNodeContext(context.Background(), options)
}

// OpenNodeContext opens a node. With Peers or an Enrollment the runtime must be Managed, and the
// call waits like the function OpenNode. Otherwise it returns at once, and calls to the node's
// registry wait until the cluster has formed and has a leader.
func (r *Runtime) OpenNodeContext(ctx context.Context, options NodeOptions) (*Node, error) {
	if ctx.Err() != nil {
		return nil, contextEnded(ctx, false)
	}
	node := &Node{failed: make(chan struct{}), stopAsked: make(chan bool, 1)}
	node.init(r)
	if err := r.add(node, func() error { return node.open(ctx, options) }); err != nil {
		if errors.Is(err, ErrCancelled) {
			if r.closing.Err() != nil {
				return nil, errClosed
			}
			return nil, causedBy(ctx.Err(), err)
		}
		return nil, orDeadline(ctx, err)
	}
	return node, nil
}

func (n *Node) open(ctx context.Context, options NodeOptions) error {
	if err := checkTexts(options); err != nil {
		return err
	}
	var memory arena
	defer memory.free()
	given := options.in(&memory, n.runtime.isManaged)
	if given.enrollment != nil {
		done := n.runtime.limitEnrollment(ctx, given.enrollment)
		defer done()
	}
	err := n.start(func() (unsafe.Pointer, error) {
		var out *C.cluster_node
		err := refusal(C.shim_node_open(n.runtime.runtime, given, &out))
		return unsafe.Pointer(out), err
	})
	if err != nil {
		return err
	}
	if keys := C.cluster_node_registry(n.raw()); keys != nil {
		n.registry = newRegistry(n.runtime)
		n.registry.isOfNode = true
		n.registry.handle, n.registry.log = unsafe.Pointer(keys), C.cluster_registry_log(keys)
		n.addInner(n.registry)
	}
	if err = refusal(C.shim_node_watch(n.raw(), n.addStream(n.hear))); err != nil {
		n.Close()
	}
	return err
}

func (o *NodeOptions) in(memory *arena, isManaged bool) *C.cluster_node_options {
	given := (*C.cluster_node_options)(memory.take(C.sizeof_cluster_node_options))
	given.size = C.sizeof_cluster_node_options
	given.directory = memory.chars(o.Directory)
	given.listen = memory.chars(o.Listen)
	given.founders = C.uint32_t(o.Founders)
	given.voters = C.uint32_t(o.Voters)
	given.discovery = memory.chars(o.Discovery)
	given.join = memory.chars(o.Join)
	given.is_no_member = flag(o.IsNoMember)
	given.leads_no_tasks = flag(o.LeadsNoTasks)
	given.opens_no_socket = flag(o.OpensNoSocket)
	given.version = memory.chars(o.Version)
	given.secrets_key_file = memory.chars(o.SecretsKeyFile)
	given.token = memory.chars(o.Token)
	if o.Enrollment != nil {
		given.enrollment = o.Enrollment.in(memory)
	}
	if o.Peers != "" || isManaged && o.Secret != "" && o.Founders == 0 {
		if o.Enrollment == nil {
			given.enrollment = new(Enrollment).in(memory)
		}
		given.enrollment.secret, given.enrollment.peers = memory.chars(o.Secret), memory.chars(o.Peers)
	} else {
		given.secret = memory.chars(o.Secret)
	}
	if o.Web != nil {
		given.web = o.Web.in(memory)
	}
	if o.Agent != nil {
		given.agent = o.Agent.in(memory)
	}
	log := (*C.cluster_log_options)(memory.take(C.sizeof_cluster_log_options))
	C.shim_log_options_init(log)
	o.Log.fillLimits(log)
	given.log = log
	return given
}

func (o *AgentOptions) in(memory *arena) *C.cluster_agent_options {
	given := (*C.cluster_agent_options)(memory.take(C.sizeof_cluster_agent_options))
	given.size = C.sizeof_cluster_agent_options
	given.directory = memory.chars(o.Directory)
	given.masters = memory.chars(strings.Join(o.Masters, ","))
	given.listen = memory.chars(o.Listen)
	given.hostname = memory.chars(o.Hostname)
	given.resources = memory.chars(o.Resources)
	given.supervisor = memory.chars(o.Supervisor)
	given.no_cgroups = flag(o.NoCgroups)
	return given
}

// raw returns the C handle. Use it only within `with`, `number` or `valueOf`.
func (n *Node) raw() *C.cluster_node { return (*C.cluster_node)(n.handle) }

func (n *Node) hear(e *event) {
	switch e.kind {
	case C.CLUSTER_EVENT_NODE_FAILED:
		n.err = failureOf(e)
		close(n.failed)
	case C.CLUSTER_EVENT_STOP_ASKED:
		select {
		case n.stopAsked <- e.flags&C.CLUSTER_FLAG_KILL != 0:
		default: // A request to stop is already waiting.
		}
	}
}

// Registry returns the cluster's keys, with locks, elections and shared work. The node closes it.
// At a copy that only works it is a client without a log, for that copy's namespace: see IsMember.
// It is nil if the node is only an agent.
func (n *Node) Registry() *Registry { return n.registry }

func nodeStatusOf(e *event) NodeStatus {
	row := (*C.cluster_node_status)(unsafe.Pointer(e.items))
	status := NodeStatus{State: NodeState(row.state), Reason: C.GoString(row.reason),
		Advice: C.GoString(row.advice), Cluster: uint64(row.cluster), Self: uint64(row.self),
		Leader: uint64(row.leader), IsLeader: row.flags&C.CLUSTER_FLAG_SELF != 0,
		Address: C.GoString(row.endpoint), Voters: int(row.voters), VotersUp: int(row.voters_up),
		Agent: C.GoString(row.agent), AgentProblem: C.GoString(row.agent_problem)}
	for _, other := range unsafe.Slice(row.others, int(row.other_count)) {
		status.Others = append(status.Others, OtherMember{uint64(other.id), C.GoString(other.endpoint),
			Role(other.role), other.is_up != 0, C.GoString(other.problem)})
	}
	return status
}

// Status returns the node's current status.
func (n *Node) Status(ctx context.Context) (NodeStatus, error) {
	return valueOf(&n.part, ctx, read, nodeStatusOf,
		func(tag C.uint64_t) C.told { return C.shim_node_read_status(n.raw(), tag) })
}

// WaitUntilServing waits until the node serves. If the context ends first, the error says what the
// node waits for.
func (n *Node) WaitUntilServing(ctx context.Context) (NodeStatus, error) {
	for {
		status, err := valueOf(&n.part, ctx, read, nodeStatusOf, func(tag C.uint64_t) C.told {
			return C.shim_node_wait(n.raw(), milliseconds(time.Minute), tag)
		})
		if ctx.Err() != nil && err != nil {
			failure := contextEnded(ctx, false)
			if now, err := n.Status(context.Background()); err == nil {
				status, failure.Message = now, now.String()
			}
			return status, failure
		}
		if !errors.Is(err, ErrTimedOut) {
			return status, err
		}
	}
}

// Failed returns a channel that is closed when the node cannot continue: its disk failed, or it was
// removed from the members. Err returns the reason.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Err returns why the node has failed, or nil if it has not.
func (n *Node) Err() error {
	select {
	case <-n.failed:
		return n.err
	default:
		return nil
	}
}

// StopAsked returns a channel that receives a value when an operator asks the agent to stop. The
// value says whether its tasks should end as well. The program must then call StopAgent and exit.
func (n *Node) StopAsked() <-chan bool { return n.stopAsked }

// StopAgent stops the agent and waits until it has stopped. Its tasks keep running unless
// `killTasks` is set.
func (n *Node) StopAgent(ctx context.Context, killTasks bool) error {
	_, err := n.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_node_stop_agent(n.raw(), flag(killTasks), tag)
	})
	return err
}

// Masters returns the addresses that schedulers and agents connect to.
func (n *Node) Masters() []string {
	masters := n.text(func(to *C.char, capacity C.size_t) C.size_t {
		return C.cluster_node_masters(n.raw(), to, capacity)
	})
	if masters == "" {
		return nil
	}
	return strings.Split(masters, ",")
}

// Metrics returns the metrics in Prometheus' text format.
func (n *Node) Metrics() string {
	return n.text(func(to *C.char, capacity C.size_t) C.size_t {
		return C.cluster_node_metrics(n.raw(), to, capacity)
	})
}

// Close closes a node that will come back: it stays a member, and its tasks keep running. Its
// pieces of shared work are stopped, and other copies take them over after a moment. Work.Leave
// avoids this delay.
func (n *Node) Close() error {
	n.close(n, func(handle unsafe.Pointer) { C.cluster_node_close((*C.cluster_node)(handle)) })
	if n.ownsRuntime {
		return n.runtime.Close()
	}
	return nil
}

// Leave removes the node from the cluster for good and closes it. It gives up its pieces of shared
// work, ends its agent's tasks and hands leadership over. After an error the node continues, and
// Leave may be called again.
func (n *Node) Leave(ctx context.Context) error {
	if n.registry != nil {
		for _, work := range n.registry.works() {
			if err := work.Leave(ctx); err != nil {
				return err
			}
		}
	}
	_, err := n.number(ctx, write, func(tag C.uint64_t) C.told {
		return C.shim_node_leave(n.raw(), askedWith(ctx), tag)
	})
	if err != nil {
		return err
	}
	return n.Close()
}
