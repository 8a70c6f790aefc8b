// Turns an empty directory into a member of a cluster: alone, together with others, or by a token.
//
//   LogOptions options{.directory = "data", .listen = {"10.0.0.1", 7400}};
//   auto formation = Formation::expect(3, Discovery::file("/etc/peers"), secret);
//   options = Forming::start(runtime, options, formation).value().finish().get().value();
//   auto log = Log::open(runtime, options);
//   auto keeper = MemberKeeper::start(runtime, *log, {.secret = secret});
//
// The directory is the authority. Once it belongs to a member, or is agreed on as a founder's, it
// keeps that identity with or without a formation; it also stores the secret, readable only by its
// user. So all machines can have the same configuration and keep it. Nobody assigns numbers:
// `expect` waits until the given number of empty directories have found each other and proved the
// same secret, agrees with them on one list, and stores the list before anyone acts on it. A
// machine that comes later, or comes back with a new disk, finds the cluster and asks to join as a
// learner. As long as fewer than twice the expected number are started, there are never two
// clusters, whatever the network does.
//
// A member answers others that are still forming through its `MemberKeeper`: keep one over every
// log that was formed by `expect`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/members.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/types.hpp"

namespace cluster {

// Finds addresses of possible members. It supplies addresses only, and may include old, wrong and
// own ones; membership is decided elsewhere. It is queried repeatedly while a directory forms.
class Discovery {
 public:
  using Find = std::function<Result<std::vector<Endpoint>>()>;

  Discovery() = default;  // Finds nobody: others must find this machine.
  static Discovery list(std::vector<Endpoint> endpoints);
  // Reads HOST:PORT lines; # starts a comment. To change the file, rename a new one over it.
  static Discovery file(std::string path);
  // Returns all addresses of a host name, each with this port.
  static Discovery dns(std::string name, std::uint16_t port);
  // Runs a shell command that prints the same lines as a file. It is killed after ten seconds.
  static Discovery command(std::string line);
  // Calls a function of the host on a background thread, one call at a time; it may block.
  static Discovery function(Find find);
  // Parses "10.0.0.1:7400,10.0.0.2:7400", "file:PATH", "dns:NAME:PORT" or "exec:COMMAND".
  static Result<Discovery> parse(std::string_view text);

  // Runs the query now; may block as long as the name server or command takes.
  Result<std::vector<Endpoint>> find() const;

 private:
  explicit Discovery(Find find) : find_(std::move(find)) {}
  Find find_;
};

// The way in which an empty directory becomes a member, if any.
struct Formation {
  struct Single {};
  struct Expect {
    std::size_t founders = 0;
    Discovery discovery;
    std::string secret;
  };
  struct Join {
    std::string token;
  };
  std::variant<std::monostate, Single, Expect, Join> way;

  // Forms a cluster of this member alone, immediately. Others may join later.
  static Formation single() { return {Single{}}; }
  // Founds a cluster with others that are started in the same way, or joins it if it exists.
  // `founders` is from 2 to 9, normally odd. `secret` has at least 16 bytes, is the same on all
  // machines and is never sent.
  static Formation expect(std::size_t founders, Discovery discovery, std::string secret) {
    return {Expect{founders, std::move(discovery), std::move(secret)}};
  }
  // Joins with a token that `Log::add_member` or `cluster members add` created for this address. A
  // token is valid for one directory.
  static Formation join(std::string token) { return {Join{std::move(token)}}; }

  explicit operator bool() const { return way.index() != 0; }
};

// The progress of a directory towards membership.
struct FormingStatus {
  enum class Stage : std::uint8_t {
    seeking = 0,   // Looking for the other founders, or for a cluster.
    agreeing = 1,  // The list of founders is made, and all of them must store it.
    joining = 2,   // A cluster exists, and this machine has asked to join.
    formed = 3,    // `finish` has completed.
  };
  struct Missing {
    Endpoint endpoint;
    std::string why;  // "Connection refused", "has another secret" ...

    friend bool operator==(const Missing&, const Missing&) = default;
  };

  Stage stage = Stage::seeking;
  std::size_t expected = 0;  // Number of founders, including this one.
  std::size_t seen = 0;      // Founders found so far, including this one.
  std::vector<Missing> missing;
  std::string advice;  // Tells an operator what to do; empty if waiting is enough.

  friend bool operator==(const FormingStatus&, const FormingStatus&) = default;
};

// "forming: seen 2 of 3, missing 10.0.0.3:7400: Connection refused".
std::string to_string(const FormingStatus&);

struct FormingOptions {
  // The address at which others reach this machine. Without a host it is `LogOptions::listen`; if
  // that is the wildcard address 0.0.0.0, it is the discovered address that leads here.
  Endpoint advertise{};
  // Called where the runtime delivers, with the current status and then with each change, but never
  // after the destructor of the `Forming` has returned there.
  std::function<void(const FormingStatus&)> on_status{};
};

// The process by which a directory becomes a member. Threads: every method may be called from any
// thread.
class Forming {
 public:
  // Reads the directory, and listens at `LogOptions::listen` if other machines must be found first.
  // Fails with `invalid_argument` if the directory has no member and the formation is missing or
  // invalid, `address_in_use` if the address or the directory is in use, or `wrong_cluster` if the
  // directory belongs to another cluster than the token.
  static Result<Forming> start(Runtime&, LogOptions, Formation, FormingOptions how = {});

  Forming(Forming&&) noexcept;
  Forming& operator=(Forming&&) noexcept;
  // Abandons an unfinished formation. A later start on the same directory continues from what it
  // holds, even after a crash at any moment.
  ~Forming();

  FormingStatus status() const;

  // Yields the options that `Log::open` and `Registry::open` need for this directory. By then the
  // address and the directory are free. Can succeed once. Without a timeout it waits as long as the
  // others take to appear; after a timeout the error says what is missing, and it may be called
  // again.
  Op<LogOptions> finish(const CallOptions& options = {});

 private:
  struct Impl;
  explicit Forming(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

struct MemberPolicy {
  // Wanted number of voters. There may be more if there were more founders.
  std::size_t voters = 3;
  // Maximum number of further learners; additional newcomers are refused.
  std::size_t standbys_max = 16;
  // A learner must be up, caught up and connected to all voters that are up for this long before it
  // is promoted.
  Duration stable = std::chrono::seconds(10);
  // A voter must be silent for this long before a standby takes its vote. The old voter becomes a
  // learner, and is still one when it comes back.
  Duration replace_after = std::chrono::minutes(5);
};

struct MemberKeeperOptions {
  MemberPolicy policy{};
  // The same as in `Formation::expect`. Without a secret, members join only by `Log::add_member`.
  std::string secret{};
};

// The membership of this process.
struct MembershipStatus {
  MemberRole role = MemberRole::learner;
  bool is_member = false;  // True if the log's members include this directory.
  unsigned percent = 0;    // Estimated share of the log's entries that are present here.
  // Leader only: why its next change has to wait; empty if no change is needed.
  std::string waits_for;

  friend bool operator==(const MembershipStatus&, const MembershipStatus&) = default;
};

// "joining: learner, 40 % caught up", "voter".
std::string to_string(const MembershipStatus&);

// Maintains a log's members automatically: it promotes learners that can carry the load, and they
// replace voters that are gone.
//
// Every member runs one; the leader's acts. It makes one change at a time, and only if a majority
// of the future voters is up, so it never creates a cluster that cannot decide. It never demotes a
// member that is up. Whoever proves the secret is admitted as a learner. Learners without a free
// vote remain learners, with all the data, until there is one.
//
// Threads: every method may be called from any thread.
class MemberKeeper {
 public:
  // Requires a log with its own listener (`Log::open`), not one of a `LogHost`.
  static Result<MemberKeeper> start(Runtime&, Log&, MemberKeeperOptions options = {});

  MemberKeeper(MemberKeeper&&) noexcept;
  MemberKeeper& operator=(MemberKeeper&&) noexcept;
  ~MemberKeeper();

  MembershipStatus status() const;

  // Removes this member from the cluster in an orderly way: a standby takes its vote if there is
  // one, and another member takes over if it led. Completes when it is no longer a member. Then
  // close the log; its directory is of no further use. Fails with `invalid_argument` if the
  // remaining members could not decide anything.
  Op<void> leave(const CallOptions& options = {});

 private:
  struct Impl;
  explicit MemberKeeper(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
