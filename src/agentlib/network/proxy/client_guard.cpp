#include "agentlib/network/proxy/client_guard.hpp"

#include <unistd.h>

#include <utility>

#include "agentlib/network/proxy/packet_filter.hpp"
#include "agentlib/process/task_directory.hpp"
#include "api/model/job.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::proxy {
namespace {

constexpr std::chrono::seconds guard_pause{9};  // A little less than that of `InstanceWorker`.

}  // namespace

ClientGuard::ClientGuard(const std::string& agent_directory)
    : directory_(agent_directory),
      is_possible_(::geteuid() == 0 && agentlib::read_guard_setup(directory_)),
      clients_([this](const wire::InstanceRow& row) { return directory_of(row); }) {}

bool ClientGuard::has_rules() const {
  return is_possible_ && agentlib::has_guard_rules(directory_);
}

void ClientGuard::update(const wire::InstanceRows& instances) {
  if (is_possible_) clients_.update(instances);
}

std::string ClientGuard::directory_of(const wire::InstanceRow& row) const {
  if (!rules::is_scoped_id(row.task)) return {};
  const std::string directory =
      agentlib::task_directory(directory_, TaskKey{jobs_framework(), TaskId(row.task)});
  return ::access(directory.c_str(), F_OK) == 0 ? directory : std::string();
}

std::string ClientGuard::tell(const AddressBook* book) {
  if (std::exchange(has_new_addresses_, false)) clients_.forget_addresses();
  const auto now = std::chrono::steady_clock::now();
  if (!clients_.has_news() && !has_rules()) return {};
  const bool is_lost = !has_inet_table(agentlib::guard_table(directory_));
  if (!clients_.has_news() && now < look_at_ && !is_lost) return {};
  const agentlib::GuardNews news = clients_.news([book](const std::string& name) {
    const auto address = book == nullptr ? std::nullopt : book->find(name);
    return address ? ipv4_text(*address) : std::string();
  });
  std::string problem = agentlib::update_guard(directory_, news, is_lost);
  if (!problem.empty()) return problem;
  clients_.mark_told();
  look_at_ = now + guard_pause;
  return {};
}

}  // namespace cluster::proxy
