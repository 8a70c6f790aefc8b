// A simulated cluster whose members keep one log: real drivers in simulated processes, with
// simulated disks and a simulated network. The checker observes all of it. Its user decides which
// faults happen.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "replog/driver.hpp"
#include "replog/shared_logs.hpp"
#include "sim/coverage.hpp"
#include "sim/log_checker.hpp"
#include "sim/process.hpp"
#include "sim/process_logs.hpp"
#include "sim/snapshot_machine.hpp"

namespace cluster::sim {

struct LogMember;

// A user of the members' logs, beside the checker's own state machine.
class LogTenant {
 public:
  virtual ~LogTenant() = default;
  // Called when the member's process starts; returns the state machine for its log.
  virtual StateMachine* arrive(LogMember&) { return nullptr; }
  // Called first. A state that it returns replaces all state machines, also the checker's.
  virtual ReplicatedState* make_state(LogMember&) { return nullptr; }
  virtual void configure(LogMember&, LogOptions&) {}  // Called at each start.
  virtual void started(LogMember&) = 0;               // The member's driver exists from now on.
  virtual void leave(LogMember&) = 0;                 // The driver is destroyed after this call.
};

struct LogClusterOptions {
  std::uint64_t seed = 1;
  std::size_t size = 3;
  std::size_t spares = 0;       // Processes that may join later.
  LogSink* log_sink = nullptr;  // Receives the log lines of every member; nullptr: none.
  LogLevel log_level = LogLevel::info;
  replog::DriverLimits limits;
  // All members use the leader's lease for reads. They assume that no clock is faster than another
  // by more than `drift_permille_max`.
  bool has_leases = false;
  std::uint32_t drift_permille_max = 62;
  // Uses a state machine, and snapshots instead of truncations.
  bool has_state_machine = false;
  bool has_entry_times = false;
  LogTenant* tenant = nullptr;  // Only with a state machine.
  // The members' processes host several logs: idle logs become quiescent, and share transport and
  // disk with a second log, which only the founders keep.
  bool has_hosts = false;
  SnapshotPolicy snapshots;
  std::size_t catch_up_bytes_per_second = 0;
  // Faults of the members' disks that violate the contract; they test that the checker notices.
  bool forget_promises = false;  // Promises are lost at a restart.
  bool lose_last_group = false;  // A crash also loses the last group that was reported as durable.
};

// The old content of the entries that the last group overwrote.
struct BeforeLast {
  Position chosen_end{1};
  std::map<Position, std::optional<replog::LogEntry>> entries;
};

// A directory that a member has lost, with its number.
struct LostDirectory {
  std::uint64_t number = 0;
  Disk disk;
  Disk second_disk;
  SnapshotDisk snapshots;
};

struct LogMember {
  Peer peer;
  ProcessOptions process;
  Disk disk;
  BeforeLast before_last;
  Process* host = nullptr;  // The current process.
  runtime::ListenerId listener;
  SnapshotDisk snapshots;
  std::unique_ptr<SumMachine> machine;
  std::unique_ptr<replog::SharedLogs> shared;  // Only if the process hosts several logs.
  std::unique_ptr<replog::Driver> driver;
  Disk second_disk;
  std::unique_ptr<replog::Driver> second;
  std::uint64_t incarnation = 0;
  std::uint64_t directory = 0;  // The incarnation in its identity.
  bool was_wiped = false;
  LostDirectory lost;  // Only if it was wiped.
  std::string join;    // The token of a newcomer.
  // The options of its next start.
  std::uint32_t priority = 1;
  std::string label;
  std::vector<Peer> addresses;
  bool is_down = true;
  bool has_news = false;  // Something changed that the checker has not examined yet.
};

class LogCluster {
 public:
  explicit LogCluster(const LogClusterOptions&);
  ~LogCluster();
  LogCluster(const LogCluster&) = delete;
  LogCluster& operator=(const LogCluster&) = delete;

  World& world() { return world_; }
  Random& random() { return world_.random(); }
  Network& network() { return network_; }
  LogChecker& checker() { return checker_; }
  Coverage& coverage() { return coverage_; }
  std::deque<LogMember>& members() { return members_; }
  std::size_t founders() const { return options_.size; }
  LogMember& member(std::size_t index) { return members_[index]; }
  LogMember& any_member() { return members_[random().below(members_.size())]; }
  // Returns the member that leads the latest term and considers itself ready, or nullptr.
  LogMember* leader();

  // Runs until `until`, or until `is_done` returns true. Returns false if an invariant was
  // violated.
  bool step_until(Time until, const std::function<bool()>& is_done = {});
  // Tells the checker what the member knows to be chosen. This also happens after each step.
  void look_at(LogMember&);

  // Does nothing for a spare that was not admitted.
  void start(LogMember&);
  // Kills the member's process and restarts it with an empty disk.
  void wipe(LogMember&);
  // Restarts a member that was wiped on the directory that it had lost, or again on the newer one.
  void exchange_directories(LogMember&);
  // `spare` returns an unused process, or nullptr if none is left; `join` starts it with its token.
  LogMember* spare();
  void join(LogMember& spare, const JoinToken&);
  // True if the member belongs to the cluster, as far as is known, and its directory is the one
  // that joined.
  bool is_member(const LogMember&) const;
  void start_all();
  Process& add_process(const ProcessOptions&);  // It lives as long as the cluster.
  // Kills the process; its disk keeps its data.
  void crash(LogMember&);
  void pause(LogMember&, Duration, bool stops_clock);
  // Cuts the network between two members in both directions, or only from the first to the second.
  void cut(const LogMember&, const LogMember&);
  void cut_one_way(const LogMember& from, const LogMember& to);
  // Ends all faults and starts every member.
  void heal();

  // These calls run in the member's process, which may be paused. If it dies, `done` is never
  // called. Every append needs a unique text.
  void append(LogMember&, std::string text, std::uint64_t term,
              std::function<void(const Result<Position>&)> done, const CallOptions& options = {});
  void catch_up(LogMember&, std::function<void(const Result<LogRange>&)> done);
  void truncate(LogMember&, Position to);
  void add_member(LogMember&, LogMember& spare, MemberRole = MemberRole::learner);
  void change_members(LogMember&, std::vector<MemberEdit>);
  void transfer_leadership(LogMember&, NodeId to);
  void start_writer(LogMember&, std::function<void(const Result<std::uint64_t>&)> done);

  // For the second log, if there is one: appends an entry, and compares its copies. `check_second`
  // returns the difference, or an empty string.
  void append_to_second(LogMember&, std::function<void(const Result<Position>&)> done);
  std::string check_second() const;

  std::uint64_t crashes() const { return crashes_; }
  std::size_t terms() const { return terms_.size(); }
  std::uint64_t fingerprint() const { return fingerprint_; }
  // Adds the members' counters to the coverage.
  void count_metrics();

 private:
  class Store;
  class Sink;

  replog::DriverSnapshots open_state(LogMember&, LogOptions&, const replog::Identity&,
                                     const replog::Recovered&);
  void make_host(LogMember&, runtime::ListenerId, const replog::Identity&,
                 const std::shared_ptr<replog::Store>& store);
  void start_second(LogMember&, const replog::Identity&);
  void ask(LogMember&, std::function<void()> question);
  void observe(ProcessId from, const Bytes& bytes, bool is_doubled);
  void count_message(const LogMember& from, const replog::Message&, bool is_doubled);
  void count_metrics(const LogMember&);
  void note(std::uint64_t what, std::uint64_t number);

  LogClusterOptions options_;
  World world_;
  Network network_;
  LogChecker checker_;
  Coverage coverage_;
  std::unique_ptr<Sink> sink_;
  ProcessLogs logs_;  // Used only if somebody reads the lines.
  std::deque<LogMember> members_;
  std::vector<LogMember*> with_news_;
  // Includes dead processes, because events may still refer to them.
  std::vector<std::unique_ptr<Process>> processes_;
  std::uint64_t crashes_ = 0;
  std::set<std::uint64_t> terms_;
  // Members that forwarded commands, with the leader and its term; only for counting.
  std::set<std::tuple<NodeId, std::uint64_t, std::uint64_t>> forwarded_;
  std::uint64_t fingerprint_ = 0;
  std::uint64_t second_appends_ = 0;
};

std::string name_of(const LogMember&);

}  // namespace cluster::sim
