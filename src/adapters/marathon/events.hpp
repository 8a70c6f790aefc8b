// Marathon's events, as server-sent events at "/v2/events" and for callback URLs.
//
// Events about tasks are sent when an agent reports them. Events about apps and deployments come
// from comparing the cluster with how it was before: at most twice a second, and only while
// somebody listens.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "adapters/marathon/callbacks.hpp"
#include "adapters/marathon/reading.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/gateway.hpp"
#include "node/gateway/http.hpp"
#include "node/gateway/stream_guard.hpp"
#include "runtime/host.hpp"

namespace cluster::marathon {

// An event, and the services that it describes. Only who may view all of them gets it.
struct AppEvent {
  std::string type{};
  std::vector<std::string> services{};
  Json fields = Json::object();
};

// An app as its listeners know it.
struct KnownApp {
  std::string service{};
  std::string version{};     // The id of its latest deployment.
  std::uint32_t number = 0;  // The number of its latest version.
  std::string deployment{};  // The deployment that has not ended; empty: there is none.
  Json plan{};               // That deployment's plan.
  std::set<TaskId> retired{};
  std::string role{};  // It decides who hears of the app once its service is gone.
};
using KnownApps = std::map<std::string, KnownApp>;  // By id.
// The deployments that remove services, by service. A removal may end before it is seen.
using Removals = std::map<std::string, std::string>;

// Returns how the apps are now, and appends what has happened to them since `before`.
KnownApps compare(const Reading&, const KnownApps& before, std::vector<AppEvent>& events,
                  const Removals& = {});

// Node thread only.
class MarathonEvents {
 public:
  explicit MarathonEvents(const gateway::MasterParts&);

  // `types` selects events; empty: all. `from` is the client's address, and `sender` has its token.
  void open(std::shared_ptr<gateway::HttpStream>, const Caller& sender,
            std::vector<std::string> types, const std::string& from, const std::string& project);
  void on_report(const TaskKey&, const TaskStatus&);
  // Sends the event to those who listen with this `TeamScope::project`.
  void send(const std::string& project, const AppEvent&);
  void on_removal(const std::string& service, const std::string& deployment);

 private:
  struct Listener {
    std::uint64_t id = 0;
    std::shared_ptr<gateway::HttpStream> stream;
    std::shared_ptr<registry::CallerRights> rights;  // The guard keeps them current.
    std::vector<std::string> types;
    std::string from;
    std::string project;
  };
  using KnownProjects = std::map<std::string, KnownApps>;
  using ProjectEvents = std::map<std::string, std::vector<AppEvent>>;

  bool has_listeners() const { return !listeners_.empty() || !callbacks_.empty(); }
  void begin();  // Call it before the first listener is added.
  void read_callbacks();
  void on_applied(const std::vector<ClusterEvent>&);
  std::set<std::string> followed_projects() const;
  AccessObject object_of_app(const std::string& project, const std::string& service) const;
  void look_at_new_projects();
  void look_soon();
  void look();
  void beat();
  void drop(std::uint64_t id);

  gateway::MasterParts parts_;
  gateway::MasterStreamGuard guard_;
  std::list<Listener> listeners_;
  EventCallbacks callbacks_;  // Only while this master leads.
  std::uint64_t last_id_ = 0;
  std::map<TaskKey, bool> healthy_;             // The last result of each task's checks.
  std::shared_ptr<const KnownProjects> known_;  // Null: nobody has looked since somebody listens.
  bool is_looking_ = false;
  bool has_changed_ = false;  // Since the last look.
  std::unique_ptr<runtime::Alarm> look_alarm_;
  std::unique_ptr<runtime::Alarm> beat_alarm_;
  Removals removals_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::marathon
