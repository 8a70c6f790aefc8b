// Masters in processes of their own, with simulated agents in this one.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/admin/client.hpp"
#include "bench/service/agents.hpp"
#include "bench/state/masters.hpp"

namespace bench {

[[noreturn]] void give_up(const std::string& why);
void raise_file_limit();
double seconds_since(std::chrono::steady_clock::time_point);
double memory_mb(pid_t process);  // The resident memory.

class ServedCluster {
 public:
  // With `use_tls`, the agents share the certificate of this name, and `ask` has the owner's.
  static constexpr const char* principal = "agent:bench";

  // The state has this many tasks already, spread over all agents.
  ServedCluster(const std::string& directory, std::size_t masters, std::uint32_t agents,
                std::uint32_t tasks);

  // The state is empty, and there are no agents yet.
  ServedCluster(const std::string& directory, std::size_t masters);

  // Adds the agents from number 0 on, and waits until they are registered.
  void add_agents(std::uint32_t count, const Resources& machine, std::uint32_t tasks = 0);
  SimulatedAgents& agents() { return *agents_; }
  Runtime& threads() { return users_runtime_; }
  runtime::Host& host() { return runtime_.host(); }
  const std::vector<Endpoint>& endpoints() const { return endpoints_; }

  std::size_t leader();  // The index of the master that leads.
  std::uint64_t term();
  pid_t process(std::size_t master) const { return masters_[master]->id(); }
  bool is_up(std::size_t master) const { return masters_[master] != nullptr; }
  void kill(std::size_t master) { masters_[master].reset(); }

  // Asks the leading master.
  Result<wire::AdminBody> try_ask(wire::AdminBody question, const std::string& token = {}) {
    return client_->ask(std::move(question), timeout, token).get();
  }
  template <class Answer>
  Answer ask(wire::AdminBody question) {
    auto answer = admin::expect<Answer>(try_ask(std::move(question)));
    if (!answer) give_up(answer.error().message());
    return *std::move(answer);
  }

  // Sends `count` changes, several at a time, and waits until all have succeeded.
  void change_all(std::size_t count, const std::function<wire::AdminBody(std::size_t)>& make);

  std::string directory_of(std::size_t master) const;

 private:
  // A master that starts with a million tasks answers only when it has read them.
  static constexpr Duration timeout = std::chrono::minutes(10);

  void start(std::size_t masters, std::optional<std::uint32_t> tasks);
  void join(std::size_t master);

  const std::string directory_;
  Runtime runtime_;
  // A user's request must not wait behind the messages of thousands of agents.
  Runtime users_runtime_ = Runtime::threads({.security = security_for("cluster:client:admin")});
  std::vector<Endpoint> endpoints_;
  std::vector<std::unique_ptr<Process>> masters_;
  std::unique_ptr<admin::Client> client_;
  std::unique_ptr<SimulatedAgents> agents_;
};

// Calls `is_done` until it returns true; gives up after some minutes.
void wait_until(const std::string& what, const std::function<bool()>& is_done);

}  // namespace bench
