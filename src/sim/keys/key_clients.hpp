// Users of a simulated registry: registers, a set, a bank, a queue, locks with fencing, sessions
// and watches, all at once on the same members.
//
// Responses are compared with the state that the log's entries produce (`KeyTruth`); those of the
// registers are also checked by the checker that knows nothing about revisions.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/keys/key_hosts.hpp"
#include "sim/keys/key_watchers.hpp"
#include "sim/models.hpp"
#include "sim/workload.hpp"

namespace cluster::sim {

class KeyClients final : public Workload {
 public:
  KeyClients(LogCluster&, KeyHosts&, const KeyPlan&);
  ~KeyClients() override;

  void stop() override;
  bool is_settled() override;
  std::string check() override;
  std::size_t operations() const override { return operations_; }

 private:
  using Kind = RegisterModel::Call::Kind;
  template <class T>
  using Then = std::function<void(std::optional<Result<T>>)>;
  struct SessionUser {
    std::shared_ptr<Registry::Session> session;
    std::size_t member = 0;
    std::uint64_t incarnation = 0;
    std::string key;
  };
  struct Holder : SessionUser {
    bool believes = false;
    Time believes_from{};
    Revision token;
    std::uint64_t turn = 0;  // Responses that belong to an earlier turn are ignored.
  };

  LogMember& member(std::size_t i) { return cluster_.member(i); }
  bool is_same(const SessionUser& user) {
    return !member(user.member).is_down && member(user.member).incarnation == user.incarnation;
  }
  // Calls the member's registry; `then` receives the response, or nothing if none arrives in time.
  template <class T, class Call>
  void ask(std::size_t member, Call call, Then<T> then);
  bool has_open_calls();
  void soon(std::function<void()> what);
  KeyCallOptions patience();
  std::string new_value() { return "#" + std::to_string(++values_); }
  void violated(std::string what) {
    if (violation_.empty()) violation_ = std::move(what);
  }
  void saw(Revision at) { floor_ = std::max(floor_, at); }
  void note_read(const RangeResult&, Revision floor, const std::string& prefix, std::string what);
  void note_write(const TransactionResult&, Revision floor,
                  std::vector<std::pair<std::string, std::string>> keys, std::string what);
  void note_failure(const Error&, const std::string& value);

  void use(std::size_t user);
  void use_register(std::size_t user);
  void end_register(std::size_t operation, std::optional<RegisterModel::Answer> answer);
  void add_to_set(std::size_t user);
  void read_prefix(std::size_t user);
  void transfer(std::size_t user);
  void take_from_queue(std::size_t user);
  void compact(std::size_t user);
  void begin_session(std::size_t user, SessionUser&, std::function<void()> then);
  void put_in_session(std::size_t user);
  void hold(std::size_t holder);
  void acquire(std::size_t holder);
  void on_acquired(std::size_t holder, Revision token);
  void on_expiry(LeaseId);
  void demand_notice(Holder&, const char* why);  // It must learn at once that it lost the lock.
  void use_lock(std::size_t holder, std::uint64_t turn, Time until);
  void release(std::size_t holder);
  std::string check_registers();

  LogCluster& cluster_;
  KeyHosts& hosts_;
  KeyPlan plan_;
  Random random_;
  bool is_stopped_ = false;
  std::size_t operations_ = 0;
  std::uint64_t values_ = 0;
  std::uint64_t points_ = 0;
  Revision floor_;  // The newest revision in any response so far.
  std::string violation_;
  std::vector<Operation<RegisterModel>> registers_;
  std::vector<std::string> never_;  // Values whose write was refused.
  std::vector<std::string> acknowledged_;
  // Calls that a member may still carry out, although their users wait no more.
  struct OpenCall {
    std::size_t member;
    std::uint64_t incarnation;
    std::weak_ptr<const char> token;  // Expires with the response.
  };
  std::vector<OpenCall> open_calls_;
  std::vector<SessionUser> sessions_;
  std::vector<Holder> holders_;
  KeyWatchers watchers_;
  Revision token_max_;     // The highest token that the resource behind the lock has seen.
  Revision token_newest_;  // The highest that a holder has got.
  std::uint64_t session_names_ = 0;
};

}  // namespace cluster::sim
