// Checks that the state machines of a simulated cluster agree: every node applies the same entries
// in the same order, and has the same state after the same entry, however it got there.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "cluster/log.hpp"
#include "cluster/state_machine.hpp"

namespace cluster::testing {

class Agreement {
 public:
  explicit Agreement(std::function<void(const std::string& what)> fail) : fail_(std::move(fail)) {}

  // `last` is the last position that the node had applied before; none at the beginning.
  void on_applied(std::size_t node, Position last, const Entry& entry);
  void on_result(std::size_t node, Position, const Bytes& result);
  void on_state(std::size_t node, Position after, std::uint64_t digest, bool is_restored);

 private:
  struct Applied {
    Position last;
    Bytes data;
    std::size_t node;
  };
  struct State {
    std::uint64_t digest;
    std::size_t node;
    bool is_restored;
  };

  std::function<void(const std::string& what)> fail_;
  std::map<Position, Applied> applied_;
  std::map<Position, State> states_;
  std::map<Position, std::pair<std::size_t, Bytes>> results_;  // With the first node.
};

// Wraps a user's state machine and reports to `Agreement`. Its snapshots begin with the last
// position that they include.
template <class Interface>
class Checked : public Interface {
 public:
  Checked(std::size_t node, Interface& machine, Agreement& agreement)
      : node_(node), machine_(machine), agreement_(agreement) {}

  Result<SnapshotJob> begin_snapshot() override;
  Result<void> restore(SnapshotReader&) override;

 protected:
  void look(bool is_restored);

  std::size_t node_;
  Interface& machine_;
  Agreement& agreement_;
  Position last_;
};

class CheckedMachine final : public Checked<StateMachine> {
 public:
  using Checked::Checked;
  void apply(const std::vector<Entry>&) override;
};

class CheckedState final : public Checked<ReplicatedState> {
 public:
  using Checked::Checked;
  Result<Bytes> apply(const Entry&) override;
  Result<Bytes> answer_query(ByteView request) override { return machine_.answer_query(request); }
};

}  // namespace cluster::testing
