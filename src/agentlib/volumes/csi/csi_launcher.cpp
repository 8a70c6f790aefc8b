#include "agentlib/volumes/csi/csi_launcher.hpp"

#include <string>
#include <utility>

#include "api/wire/spec_codec.hpp"

namespace cluster::agentlib {

CsiLauncher::CsiLauncher(runtime::Host& host, std::unique_ptr<Launcher> inner,
                         std::shared_ptr<ExternalVolumes> volumes)
    : LauncherLayer(std::move(inner)), host_(host), volumes_(std::move(volumes)) {}

CsiLauncher::~CsiLauncher() { volumes_->close(); }

void CsiLauncher::start(LaunchObserver& observer, const std::vector<TaskRow>& known) {
  ++starts_;
  std::vector<std::pair<TaskKey, TaskSettings>> users;
  for (const TaskRow& row : known) {
    if (is_terminal(row.status.state) || row.is_restarting) continue;
    if (auto spec = wire::decode_task_spec(row.spec.view())) {
      users.emplace_back(row.key, std::move(spec->settings));
    }
  }
  for (const std::string& name : volumes_->replace_users(users)) {
    releases_.start([volumes = volumes_, name] { volumes->release(name); });
  }
  LauncherLayer::start(observer, known);
}

void CsiLauncher::launch(const TaskKey& key, const Bytes& spec, bool ends_with_agent) {
  enter(key, spec);
  inner().launch(key, spec, ends_with_agent);
}

void CsiLauncher::restart(const TaskKey& key, const Bytes& spec, bool ends_with_agent,
                          std::uint32_t restarts) {
  enter(key, spec);
  inner().restart(key, spec, ends_with_agent, restarts);
}

void CsiLauncher::enter(const TaskKey& key, const Bytes& bytes) {
  if (const auto spec = wire::decode_task_spec(bytes.view())) volumes_->enter(key, spec->settings);
}

void CsiLauncher::on_task_ended(const TaskKey& key, const TaskEnd& end) {
  const std::vector<std::string> names = volumes_->leave(key);
  if (names.empty()) return observer().on_task_ended(key, end);
  auto tell = lifeline_.guard([this, key, end, start = starts_] {
    if (start == starts_) observer().on_task_ended(key, end);
  });
  releases_.start([&host = host_, volumes = volumes_, names, tell = std::move(tell)] {
    for (const std::string& name : names) {
      if (!volumes->release(name)) return;
    }
    host.post(tell);
  });
}

}  // namespace cluster::agentlib
