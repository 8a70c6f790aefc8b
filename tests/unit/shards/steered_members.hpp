// Simulated members of one log, alone or on `LogHost`s, whose options can change between starts.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/unit/shards/simulated_hosts.hpp"

namespace cluster::shard_test {

// Members are named by their ids, from 1 on.
class SteeredMembers {
  struct Program {
    std::optional<LogHost> host;
    std::unique_ptr<ReplicatedState> state;
    std::optional<Log> log;
  };

 public:
  using MakeState = std::unique_ptr<ReplicatedState> (*)(const LogOptions&);

  SteeredMembers(bool is_hosted, const std::vector<std::uint32_t>& priorities,
                 MakeState make = nullptr)
      : sim({.nodes = priorities.size()}), is_hosted_(is_hosted), make_state_(make) {
    for (std::size_t i = 0; i < priorities.size(); ++i) {
      options[i + 1] = sim.log_options(i);
      options[i + 1].priority = priorities[i];
    }
    sim.start_all([this](testing::Node& node) { return start(node); });
    sim.run_for(5s);
    for (auto& [id, one] : options) one.members.clear();
  }

  Log& log(std::size_t id) { return *program(id).log; }
  LogHost& host(std::size_t id) { return *program(id).host; }
  std::uint64_t leader(std::size_t at) { return log(at).leadership().leader.value(); }
  MemberInfo info(std::size_t at, std::size_t of) { return log(at).members().members.at(of - 1); }
  void write(std::size_t via) { must(sim.wait(log(via).append(Bytes(ByteView("x"))))); }
  void close(std::size_t id) { program(id).log.reset(); }
  void crash(std::size_t id) { sim.crash(id - 1); }
  void restart(const std::vector<std::size_t>& ids) {
    for (std::size_t id : ids) crash(id);
    for (std::size_t id : ids) sim.restart(id - 1);
    sim.run_for(5s);
  }
  std::uint64_t metric(std::size_t id, const std::string& name) {
    for (const Metric& one : log(id).metrics()) {
      if (one.name == name) return static_cast<std::uint64_t>(one.value);
    }
    FAIL("there is no metric " << name);
    return 0;
  }

  std::map<std::size_t, LogOptions> options;
  testing::Cluster sim;

 private:
  Program& program(std::size_t id) {
    auto* up = sim.running<Program>(id - 1);
    if (up == nullptr) FAIL(sim.report());
    return *up;
  }

  std::unique_ptr<Program> start(testing::Node& node) {
    auto made = std::make_unique<Program>();
    LogOptions given = options.at(node.index() + 1);
    if (make_state_ != nullptr) made->state = make_state_(given);
    given.state = made->state.get();
    if (!is_hosted_) {
      made->log.emplace(must(Log::open(node.runtime(), given)));
      return made;
    }
    LogHostOptions of_host = node.host_options();
    of_host.listen = std::exchange(given.listen, {});
    of_host.addresses = std::exchange(given.addresses, {});
    given.directory.clear();
    made->host.emplace(must(LogHost::open(node.runtime(), of_host)));
    made->log.emplace(must(made->host->open_log(shard, given)));
    return made;
  }

  bool is_hosted_;
  MakeState make_state_;
};

}  // namespace cluster::shard_test
