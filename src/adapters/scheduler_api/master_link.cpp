#include "adapters/scheduler_api/master_link.hpp"

#include <algorithm>
#include <list>
#include <map>
#include <string_view>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/task_facts.hpp"
#include "adapters/scheduler_api/team_rules.hpp"
#include "base/task/framework_names.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "runtime/net/threads/alarm.hpp"
#include "schema/mesos/cluster.pb.h"

namespace cluster::gateway {
namespace {

// Clients send one request for each acknowledgement. Each group of them wakes the node thread once.
constexpr Duration acknowledgement_delay = std::chrono::milliseconds(4);

// Returns Mesos' id of the executor that runs a task; empty: the task has one of its own.
std::string executor_of(const TaskRecord& task) {
  // Most tasks name none, and decoding every spec would take long.
  const std::string_view bytes(reinterpret_cast<const char*>(task.spec.data()), task.spec.size());
  if (bytes.find("executor") == std::string_view::npos) return {};
  return read_submitted(task.key, task.spec).task.executor().executor_id().value();
}

TaskPlace place_of(const ClusterState& state, const TaskKey& key) {
  const TaskRecord* task = state.find(key);
  if (task == nullptr) return {};
  const AgentRecord* agent = state.find(task->agent);
  return {.executor = executor_of(*task), .address = agent == nullptr ? "" : agent->endpoint.host};
}

}  // namespace

struct MasterLink::Session : std::enable_shared_from_this<Session> {
  // The framework in one of its roles.
  struct Role {
    std::string name;
    FrameworkId framework{};  // Empty until the master has given it an id.
    runtime::SessionId id{};
    bool is_subscribed = false;
    std::vector<wire::SchedulerMessage> waiting{};  // Until it is subscribed.
  };

  std::shared_ptr<NodeSide> node;
  std::shared_ptr<Executor> gateway;
  std::weak_ptr<Handlers> handlers;
  bool is_private = false;
  Caller caller{};
  Caller owner{};  // The caller as its token describes it.
  wire::Subscribe call{};
  std::vector<std::string> wanted{};  // The roles in which it gets offers.
  std::list<Role> roles{};            // The first has the framework's own id.
  std::vector<LinkEvent> told{};      // The gateway's thread does not have them yet.
  bool is_over = false;

  // The events of one turn of the node thread wake the gateway's thread only once.
  void tell(LinkEvent event) {
    told.push_back(std::move(event));
    if (told.size() > 1) return;
    node->run([self = shared_from_this()](const MasterParts*) { self->pass_told(); });
  }
  void pass_told() {
    gateway->execute([handlers = handlers, events = std::exchange(told, {})]() mutable {
      for (LinkEvent& event : events) {
        if (auto open = handlers.lock()) open->on_event(std::move(event));
      }
    });
  }
  void end() {
    if (std::exchange(is_over, true)) return;
    pass_told();
    gateway->execute([handlers = handlers] {
      if (auto open = handlers.lock()) open->on_end();
    });
  }

  // The framework keeps its id for the role in which it first subscribed, even if it has left it.
  void subscribe(const MasterParts& parts, wire::Subscribe what, std::vector<std::string> in) {
    call = std::move(what);
    wanted = std::move(in);
    const ClusterState& state = parts.registry.state();
    // The master refuses a caller whose token is not valid.
    const auto known = parts.master.identify(caller);
    owner = known ? *known : Caller();
    const bool is_proven = !caller.token.empty() || registry::AccessControl(state).has_grants();
    if (is_proven && !owner.name.empty()) call.info = with_principal(call.info, owner.name);
    if (!roles.empty()) {
      for (Role& role : roles) subscribe(parts, role);
      return open_others(parts);
    }
    open(parts, first_role_of(state, owner, call.framework, wanted), call.framework);
  }

  void open(const MasterParts& parts, const std::string& name, const FrameworkId& framework) {
    Role& role = roles.emplace_back(Role{.name = name, .framework = framework});
    role.id = parts.master.open_scheduler(
        [self = shared_from_this(), &role](const wire::SchedulerMessage* message) {
          self->on(role, message);
        },
        is_private, caller);
    subscribe(parts, role);
  }

  // Also opens roles in which only tasks of the framework are left.
  void open_others(const MasterParts& parts) {
    const FrameworkId whole = roles.front().framework;
    if (!whole) return;
    std::vector<std::string> names = wanted;
    for (std::string& name : further_roles_of(parts.registry.state(), whole))
      names.push_back(std::move(name));
    for (const std::string& name : names) {
      if (find(name) != nullptr) continue;
      open(parts, name, FrameworkId(mesos::role_framework_id(whole.value(), name)));
    }
  }

  void subscribe(const MasterParts& parts, Role& role) const {
    role.is_subscribed = false;
    wire::Subscribe own = call;
    own.framework = role.framework;
    // A further role must not select another project than the first.
    if (&role != &roles.front())
      own.framework = FrameworkId(framework_id_in(default_project, role.framework.value()));
    own.role = role.name;
    // A framework without a role would not recognise the reservations of its team's role.
    own.takes_reserved = call.takes_reserved && role.name != "*";
    parts.master.send(role.id, std::move(own));
  }

  // The driver must not be called from here.
  void on(Role& role, const wire::SchedulerMessage* message) {
    if (message == nullptr) return end();
    if (const auto* subscribed = message->get_if<wire::Subscribed>()) {
      role.framework = subscribed->framework;
      tell_executors(role);
      if (node->parts() != nullptr) {
        node->parts()->host.post([self = shared_from_this(), &role] { self->on_subscribed(role); });
      }
      if (&role != &roles.front()) return;
    }
    RoleMessage news{.role = role.name, .message = *message};
    const auto* update = message->get_if<wire::Update>();
    if (update != nullptr && node->parts() != nullptr) {
      const ClusterState& state = node->parts()->registry.state();
      news.place = place_of(state, {role.framework, update->status.task});
    }
    if (message->is<wire::Offers>() && node->parts() != nullptr) {
      news.ignores_user =
          ignores_framework_user(node->parts()->registry.state(), owner, role.framework);
    }
    tell(std::move(news));
  }

  void on_subscribed(Role& role) {
    const MasterParts* parts = node->parts();
    if (parts == nullptr || is_over) return;
    role.is_subscribed = true;
    if (std::ranges::find(wanted, role.name) == wanted.end()) {
      parts->master.send(role.id, wire::Suppress{});
    }
    for (wire::SchedulerMessage& message : std::exchange(role.waiting, {})) {
      parts->master.send(role.id, std::move(message));
    }
    if (&role == &roles.front()) open_others(*parts);
  }

  static void send(const MasterParts& parts, Role& role, wire::SchedulerMessage message) {
    if (!role.is_subscribed) return role.waiting.push_back(std::move(message));
    parts.master.send(role.id, std::move(message));
  }

  void tell_executors(const Role& role) {
    if (node->parts() == nullptr) return;
    const auto& tasks = node->parts()->registry.state().tasks();
    for (auto at = tasks.lower_bound(TaskKey{role.framework, TaskId()});
         at != tasks.end() && at->first.framework == role.framework; ++at) {
      const TaskRecord& task = at->second;
      if (is_terminal(task.status.state) || !mesos::executor_id_of(task.key.task.value())) continue;
      tell(KnownExecutor{
          .role = role.name, .task = task.key.task, .agent = task.agent, .spec = task.spec});
    }
  }

  Role* find(const std::string& name) {
    const auto role = std::ranges::find(roles, name, &Role::name);
    return role == roles.end() ? nullptr : &*role;
  }
  // Returns the role that has the task; null if there is none.
  Role* find(const MasterParts& parts, const master::Core& core, const TaskId& task) {
    const auto role = std::ranges::find_if(roles, [&](const Role& one) {
      const TaskKey key{one.framework, task};
      return parts.registry.state().find(key) != nullptr || core.is_alive(key);
    });
    return role == roles.end() ? nullptr : &*role;
  }

  static Reconciled look_up(const MasterParts& parts, const master::Core& core, const Role* role,
                            const AskedTask& asked) {
    const ClusterState& state = parts.registry.state();
    Reconciled found{.task = asked.task, .agent = asked.agent};
    if (role == nullptr) {
      if (const AgentRecord* agent = state.find(asked.agent)) found.agent_state = agent->state;
    } else if (const TaskRecord* record = state.find({role->framework, asked.task})) {
      found.status = core.status_of(*record);
      found.agent = record->agent;
      found.place = place_of(state, record->key);
    } else {
      found.status = TaskStatus{.task = asked.task, .state = TaskState::staging};
    }
    return found;
  }

  // Responds with the task's state, unless only its agent knows it and is not back yet after a
  // change of the leader.
  void tell_state(const MasterParts& parts, const master::Core& core, const Role* role,
                  const AskedTask& asked) {
    const Reconciled found = look_up(parts, core, role, asked);
    const bool is_vague = found.status && found.status->state == TaskState::staging;
    if (!is_vague || !found.agent || core.is_connected(found.agent)) tell(found);
  }

  // Removes launches with the id of a known task, and the other tasks of their groups.
  void refuse_duplicates(const MasterParts& parts, const master::Core& core,
                         std::vector<Launch>& launches) {
    std::map<std::uint32_t, TaskId> groups;
    std::erase_if(launches, [&](const Launch& launch) {
      if (find(parts, core, launch.task) == nullptr) return false;
      if (launch.group != 0) return groups.emplace(launch.group, launch.task), false;
      tell(RefusedLaunch{.task = launch.task, .duplicate = launch.task});
      return true;
    });
    if (groups.empty()) return;
    std::erase_if(launches, [&](const Launch& launch) {
      const auto refused = groups.find(launch.group);
      if (refused == groups.end()) return false;
      tell(RefusedLaunch{.task = launch.task, .duplicate = refused->second, .is_in_group = true});
      return true;
    });
  }
};

MasterLink::MasterLink(std::shared_ptr<NodeSide> node, std::shared_ptr<Executor> gateway,
                       const MakeAlarm& make_alarm, bool is_private, Caller caller,
                       Handlers handlers)
    : node_(std::move(node)),
      session_(std::make_shared<Session>()),
      handlers_(std::make_shared<Handlers>(std::move(handlers))),
      alarm_(make_alarm([this] { pass_acknowledgements(); })) {
  session_->node = node_;
  session_->gateway = std::move(gateway);
  session_->handlers = handlers_;
  session_->is_private = is_private;
  session_->caller = std::move(caller);
}

MasterLink::~MasterLink() {
  pass_acknowledgements();
  node_->run([session = session_](const MasterParts* parts) {
    session->is_over = true;
    if (parts == nullptr) return;
    for (Session::Role& role : session->roles) parts->master.close(std::exchange(role.id, {}));
  });
}

// Calls `f(parts, session)` on the node thread while the sessions are open.
template <class F>
void MasterLink::run(F f) {
  pass_acknowledgements();
  node_->run([session = session_, f = std::move(f)](const MasterParts* parts) mutable {
    if (parts == nullptr) return session->end();
    if (!session->is_over) f(*parts, *session);
  });
}

void MasterLink::subscribe(wire::Subscribe call, std::vector<std::string> roles) {
  run([call = std::move(call), roles = std::move(roles)](const MasterParts& parts,
                                                         Session& session) mutable {
    session.subscribe(parts, std::move(call), std::move(roles));
  });
}

void MasterLink::send(const std::string& role, wire::SchedulerMessage message) {
  run([role, message = std::move(message)](const MasterParts& parts, Session& session) mutable {
    if (Session::Role* its = session.find(role)) Session::send(parts, *its, std::move(message));
  });
}

void MasterLink::acknowledge(const std::string& role, wire::Acknowledge update) {
  acknowledgements_.emplace_back(role, std::move(update));
  if (acknowledgements_.size() == 1) alarm_->set(net::steady_now() + acknowledgement_delay);
}

void MasterLink::pass_acknowledgements() {
  if (acknowledgements_.empty()) return;
  run([all = std::exchange(acknowledgements_, {})](const MasterParts& parts, Session& session) {
    for (const auto& [role, update] : all) {
      if (Session::Role* its = session.find(role)) Session::send(parts, *its, update);
    }
  });
}

void MasterLink::tear_down() {
  run([](const MasterParts& parts, Session& session) {
    for (Session::Role& role : session.roles) Session::send(parts, role, wire::Teardown{});
  });
}

void MasterLink::accept(const std::string& role, std::vector<OfferId> offers,
                        std::vector<Launch> launches, Duration refuse) {
  run([role, offers = std::move(offers), launches = std::move(launches), refuse](
          const MasterParts& parts, Session& session) mutable {
    Session::Role* its = session.find(role);
    if (its == nullptr) return;
    parts.master.act([&](master::Timestamp, const master::Core* core, master::Effects&) {
      if (core != nullptr) session.refuse_duplicates(parts, *core, launches);
    });
    wire::Accept accept{.offers = std::move(offers), .refuse = refuse};
    bool uses_reserved = false;
    for (Launch& launch : launches) {
      if (launch.operation) {
        launch.operation->before = static_cast<std::uint32_t>(accept.tasks.size());
        accept.operations.push_back(*std::move(launch.operation));
        continue;
      }
      uses_reserved = uses_reserved || launch.resources.has_reserved();
      accept.tasks.push_back(std::move(launch.spec));
      accept.details.push_back(details_of(launch.resources));
    }
    if (!uses_reserved) accept.details.clear();
    Session::send(parts, *its, std::move(accept));
  });
}

void MasterLink::reconcile(std::vector<AskedTask> tasks) {
  run([tasks = std::move(tasks)](const MasterParts& parts, Session& session) {
    parts.master.act([&](master::Timestamp, const master::Core* core, master::Effects&) {
      if (core == nullptr) return;
      for (const AskedTask& one : tasks) {
        session.tell_state(parts, *core, session.find(parts, *core, one.task), one);
      }
      if (!tasks.empty()) return;
      const auto& all = parts.registry.state().tasks();
      for (const Session::Role& role : session.roles) {
        for (auto at = all.lower_bound(TaskKey{role.framework, TaskId()});
             at != all.end() && at->first.framework == role.framework; ++at) {
          session.tell_state(parts, *core, &role, {.task = at->first.task, .agent = {}});
        }
      }
    });
  });
}

void MasterLink::reconcile_operations(std::vector<std::string> ids) {
  run([ids = std::move(ids)](const MasterParts& parts, Session& session) {
    if (session.roles.empty()) return;
    const auto& all = parts.registry.state().operations();
    const std::string& whole = session.roles.front().framework.value();
    for (const std::string& id : ids) {
      const OperationId record_id(mesos::operation_record_id(whole, id));
      const OperationRecord* known = all.get(record_id);
      session.tell(ReconciledOperation{
          .id = id, .record = known == nullptr ? std::nullopt : std::optional(*known)});
    }
    if (!ids.empty()) return;
    for (const auto& [id, operation] : all) {
      const bool is_its = std::ranges::any_of(session.roles, [&](const Session::Role& role) {
        return !role.framework.empty() && role.framework == operation.framework;
      });
      if (is_its) {
        session.tell(
            ReconciledOperation{.id = mesos::operation_id_of(id.value()), .record = operation});
      }
    }
  });
}

void MasterLink::kill(AskedTask task) {
  run([task = std::move(task)](const MasterParts& parts, Session& session) {
    parts.master.act([&](master::Timestamp, const master::Core* core, master::Effects&) {
      if (core == nullptr) return;
      Session::Role* role = session.find(parts, *core, task.task);
      const Reconciled found = Session::look_up(parts, *core, role, task);
      if (role == nullptr) return session.tell(found);
      const bool is_elsewhere = task.agent && found.agent && task.agent != found.agent;
      if (!is_elsewhere) Session::send(parts, *role, wire::Kill{task.task});
    });
  });
}

void MasterLink::kill_known(std::vector<TaskId> tasks) {
  run([tasks = std::move(tasks)](const MasterParts& parts, Session& session) {
    parts.master.act([&](master::Timestamp, const master::Core* core, master::Effects&) {
      if (core == nullptr) return;
      for (const TaskId& task : tasks) {
        Session::Role* role = session.find(parts, *core, task);
        if (role != nullptr) Session::send(parts, *role, wire::Kill{task});
      }
    });
  });
}

}  // namespace cluster::gateway
