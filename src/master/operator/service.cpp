#include "master/operator/service.hpp"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "api/model/caller.hpp"
#include "api/model/format.hpp"
#include "api/pki/signer.hpp"
#include "api/wire/backup_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/metrics/metrics.hpp"
#include "master/authority/documents.hpp"
#include "master/control/controller_roles.hpp"
#include "master/operator/access.hpp"
#include "master/operator/features/composition.hpp"
#include "master/operator/mirror/home_requests.hpp"
#include "master/operator/port_admission.hpp"
#include "master/operator/queries/state_metrics.hpp"
#include "master/operator/queries/visible_counts.hpp"
#include "master/operator/request_shares.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/operator/requests/requests.hpp"
#include "master/state/access_control.hpp"
#include "registry/service/key_service.hpp"
#include "replog/open.hpp"

namespace cluster::operators {
namespace {

// Returns the names of the keys that stored secrets need and the box, which may be null, lacks.
std::vector<std::string> missing_keys_of(const ClusterState& state, SecretBox* box) {
  std::set<std::string> tried;
  std::vector<std::string> missing;
  for (const auto& [name, secret] : state.secrets()) {
    if (!tried.insert(secret.value.key).second) continue;
    if (box == nullptr || !box->open(name, secret.value)) missing.push_back(secret.value.key);
  }
  for (const pki::SealedKey& sealed : pki::signing_keys_of(state)) {
    if (tried.insert(sealed.key).second && !pki::open_key(box, sealed))
      missing.push_back(sealed.key);
  }
  return missing;
}

std::vector<Endpoint> master_listeners(Service& service, const std::vector<Peer>& members,
                                       const std::vector<wire::ApiListener>& apis) {
  std::vector<Endpoint> endpoints;
  for (const Peer& member : members) {
    endpoints.push_back(member.endpoint);
    const auto http = parse_endpoint(service.http_of(member.id));
    if (!http) continue;
    endpoints.push_back(*http);
    for (const wire::ApiListener& api : apis) {
      if (api.port != 0) endpoints.push_back({http->host, static_cast<std::uint16_t>(api.port)});
    }
  }
  return endpoints;
}

// A query that waits for news must not get those from after its sender has lost access. The
// request is admitted, and `sender` still has its token.
Reply checked_after_wait(runtime::Host& host, const ServiceParts& parts,
                         const runtime::Lifeline& lifeline, const Caller& sender,
                         const Request& request, Reply reply) {
  if (sender.token.empty() && (sender.is_trusted || is_agent(sender))) return reply;
  if (!wire::describe_request(request.body).is_waiting_query()) return reply;
  const auto before = registry::AccessControl(parts.registry.state()).rights_of(request.caller);
  auto conclude = lifeline.guard([&parts, sender, request, before, reply](wire::AdminBody news) {
    const ClusterState& state = parts.registry.state();
    const auto caller = parts.master.identify(sender);
    // The news may be that the object is gone, and then no grant for its role would cover it.
    if (caller && registry::AccessControl(state).rights_of(*caller).has_same_grants(before))
      return reply(std::move(news));
    Request again = request;
    const auto admitted = admit(again, caller, state, parts.features.requests);
    reply(admitted ? std::move(news) : wire::Failure{admitted.error()});
  });
  return [&host, reply, conclude](wire::AdminBody response) {
    if (response.is<wire::Failure, wire::AdminRedirect>()) return reply(std::move(response));
    host.post([next = conclude, news = std::move(response)]() mutable { next(std::move(news)); });
  };
}

void propose_job_stops(master::MasterDriver& driver, const std::vector<StopJob>& stops) {
  for (const StopJob& stop : stops) {
    driver.act([stop](master::Timestamp, master::Core* core, master::Effects& effects) {
      if (core != nullptr) effects.propose(stop);
    });
  }
}

// A job keeps the defaults of the format in which it was submitted.
bool comes_before_format(const ClusterState& state, const wire::AdminBody& body) {
  return (body.is<wire::SubmitJobRequest>() || body.is<wire::DeployRequest>()) &&
         state.format() < registry::format_newest() && !state.has_earlier_permissions();
}

}  // namespace

Service::Service(runtime::Host& host, runtime::ListenerId listener, ServiceParts parts,
                 ServiceOptions options)
    : host_(host),
      parts_(std::move(parts)),
      table_(parts_.features.requests),
      options_(std::move(options)),
      gate_(host, parts_.log),
      log_requests_(parts_.log, parts_.registry, parts_.read_state),
      audit_(host, parts_.log, parts_.registry.state(), table_),
      peers_(host, options_.self, parts_.master.members(), options_.ping_interval),
      shared_keys_(host, parts_.log, parts_.registry.state(), peers_, parts_.secrets.get(),
                   options_.self, options_.ping_interval),
      handover_(host, parts_.log, parts_.master, parts_.registry.state(), peers_, table_.missing),
      changes_(host, parts_.registry, parts_.master, options_.cluster, parts_.count_service),
      instances_(host, parts_.log, parts_.registry, parts_.master),
      home_(std::make_unique<HomeRequests>(host, parts_.log, parts_.master, parts_.registry.state(),
                                           std::bind_front(&Service::handle, this))),
      listener_(
          host, listener,
          [this](Request request, Reply reply) { handle(std::move(request), std::move(reply)); },
          options_.listener,
          [this](const Caller& peer) {
            return take_share(peer, {registry::SharedLimit::connections});
          }),
      thread_(host) {
  alarm_ = host_.make_alarm([this] {
    if (requests_) {
      requests_->on_time(host_.now());
      propose_job_stops(parts_.master,
                        requests_->take_abandoned({.now = host_.now(), .wall = host_.wall_now()}));
    }
    answer_queries();
  });
  parts_.master.on_leading(lifeline_.guard([this](bool leading) { lead(leading); }));
  changes_.observe_live([this](const master::LiveChange& change) { instances_.on_live(change); });
  // The master has subscribed before, so its core already knows the events.
  parts_.registry.subscribe(
      lifeline_.guard([this](Position, const std::vector<ClusterEvent>& events) {
        if (!requests_) return;
        requests_->on_applied(events);
        answer_queries();
      }));
}

Service::~Service() = default;

void Service::lead(bool leading) {
  paged_waiting_.reset();
  if (requests_) {
    refused_ += requests_->refused();
    const std::unique_ptr<Requests> last = std::exchange(requests_, nullptr);
    last->stop(parts_.master.leader());
  }
  if (leading) {
    requests_ = std::make_unique<Requests>(
        parts_.registry.state(), options_.limits, parts_.secrets,
        [&host = host_] { return host.random_seed(); }, table_, shares_);
  } else {
    for (const auto& read : std::exchange(readers_, {})) read(nullptr);
  }
}

void Service::read(std::function<void(const View*)> read, ViewDetail detail,
                   const std::vector<std::string>& jobs) {
  if (!requests_) return read(nullptr);
  for (const std::string& job : jobs) readers_scope_.add_name(job);
  detail_ = std::max(detail_, detail);
  readers_.push_back(std::move(read));
  answer_queries();
}

void Service::handle(Request request, Reply reply) {
  if (request.is_for_home) return home_->on(std::move(request), std::move(reply));
  const wire::AdminBody& body = request.body;
  if (body.is<wire::GetStatus>()) {
    if (request.caller.name == anonymous_peer) {
      if (auto known = parts_.master.identify(request.caller); !known)
        return reply(wire::Failure{known.error()});
    }
    for (const NodeId member : request.caller.members) peers_.on_call(member, request.caller.from);
    return reply(status_for(request.caller));
  }
  const bool is_about_keys = registry::is_about_keys(body) && parts_.keys != nullptr;
  if (const auto led = is_about_keys ? parts_.keys->check_has_leader() : Result<void>(); !led)
    return reply(wire::Failure{led.error()});
  const AnsweredBy part = request_kind_of(body, table_).answered_by;
  const bool is_about_log = part == AnsweredBy::log || part == AnsweredBy::audited_log;
  if (is_about_keys || is_about_log || body.is<wire::GetMetrics>()) {
    return answer_after_catch_up(std::move(request), std::move(reply));
  }
  parts_.master.act(lifeline_.guard([this, request = std::move(request), reply = std::move(reply)](
                                        master::Timestamp at, master::Core* core,
                                        master::Effects& effects) mutable {
    if (!core || !requests_) return reply(wire::AdminRedirect{parts_.master.leader()});
    if (handover_.is_expected()) return reply(wire::AdminRedirect{});
    if (comes_before_format(parts_.registry.state(), request.body)) {
      return reply(wire::Failure{{Errc::overloaded,
                                  "a new cluster takes jobs once all its masters have agreed on "
                                  "the format of their state; start those that are down, or "
                                  "remove them"}});
    }
    const Caller sender = request.caller;
    const auto caller = parts_.master.identify(sender);
    if (caller && requests_->replay(request, *caller, reply)) return;
    const auto admitted = admit(request, caller, parts_.registry.state(), table_);
    if (!admitted) return refuse(request, admitted.error(), reply);
    if (request.body.is<wire::GetBackupSchedule>() && parts_.own_backups) {
      if (auto own = parts_.own_backups()) return reply(*std::move(own));
    }
    if (const auto check = parts_.features.check_certificates) {
      if (auto fits = check(host_, request.body); !fits) return reply(wire::Failure{fits.error()});
    }
    if (!shared_keys_.check(request.body)) {
      request.caller = sender;  // The request is admitted again after the wait.
      return shared_keys_.after_reports([this, request, reply] {
        const auto shared = shared_keys_.check(request.body);
        shared ? handle(request, reply) : reply(wire::Failure{shared.error()});
      });
    }
    const auto listeners = [this] {
      return OwnListeners{
          .masters = master_listeners(*this, parts_.master.members(),
                                      apis_ ? apis_() : std::vector<wire::ApiListener>()),
          .ingress_ports = instances_.ingresses().reserved_ports(host_.now())};
    };
    const auto ports = check_published_ports(request, parts_.registry.state(), listeners, table_);
    if (!ports && ports.error().code == Errc::permission)
      return refuse(request, ports.error(), reply);
    if (!ports) return reply(wire::Failure{ports.error()});
    if (auto* images = parts_.images(); images != nullptr && images->is_needed(request.body)) {
      request.caller = sender;  // The request is admitted again after the wait.
      return images->resolve(
          request.body, *core,
          lifeline_.guard([this, request, reply](wire::AdminBody resolved) mutable {
            request.body = std::move(resolved);
            handle(std::move(request), reply);
          }));
    }
    if (!hold_request_share(*shares_, parts_.registry.state(), request, reply)) return;
    reply = checked_after_wait(host_, parts_, lifeline_, sender, request, std::move(reply));
    if (request.body.is<wire::GetChanges>()) {
      return changes_.on(std::move(request), std::move(reply));
    }
    if (request.body.is<wire::GetInstances>()) {
      return instances_.on(std::move(request), std::move(reply));
    }
    requests_->on(at, *core, request, reply, effects);
    answer_queries();
  }));
}

void Service::answer_after_catch_up(Request request, Reply reply) {
  // A token replaces the certificate, even that of a master.
  const bool is_trusted = request.caller.is_trusted && request.caller.token.empty();
  if (gate_.has_caught_up() || is_trusted) {
    return answer_here(std::move(request), std::move(reply), parts_.master.is_leading());
  }
  // Operators need these to find out why there is no leader.
  if (request.body.is<wire::GetMetrics, wire::GetMembers>()) {
    return gate_.after_start([this, request = std::move(request), reply = std::move(reply)] {
      answer_here(request, reply, parts_.master.is_leading());
    });
  }
  gate_.catch_up(
      [this, request = std::move(request), reply = std::move(reply)](const Result<void>& result) {
        if (!result) return reply(wire::Failure{result.error()});
        answer_here(request, reply, parts_.master.is_leading());
      });
}

void Service::answer_here(Request request, Reply reply, bool is_current) {
  const Caller sender = request.caller;
  const auto admitted =
      admit(request, parts_.master.identify(request.caller), parts_.registry.state(), table_);
  if (!admitted) {
    if (is_current) return refuse(request, admitted.error(), reply);
    request.caller = sender;  // Its token is examined again.
    parts_.log.read_barrier().then(
        lifeline_.guard([this, request = std::move(request),
                         reply = std::move(reply)](const Result<Position>&) mutable {
          answer_here(std::move(request), std::move(reply), true);
        }));
    return;
  }
  const wire::AdminBody& body = request.body;
  if (body.is<wire::GetMetrics>()) {
    return reply(wire::MetricsAnswer{parts_.metrics ? parts_.metrics() : Metrics{}});
  }
  if (registry::is_about_keys(body)) {
    if (!hold_request_share(*shares_, parts_.registry.state(), request, reply)) return;
    reply = checked_after_wait(host_, parts_, lifeline_, sender, request, std::move(reply));
    return parts_.keys->answer(body, [reply = std::move(reply)](Result<wire::AdminBody> result) {
      reply(result ? *std::move(result) : wire::Failure{std::move(result).error()});
    });
  }
  if (request_kind_of(body, table_).answered_by != AnsweredBy::audited_log) {
    log_requests_.on(body, reply);
    return;
  }
  log_requests_.on(
      body, lifeline_.guard([this, request, reply = std::move(reply)](wire::AdminBody response) {
        const auto* failure = response.get_if<wire::Failure>();
        audit_.done(request, failure != nullptr ? failure->error.message() : std::string());
        reply(std::move(response));
      }));
}

void Service::refuse(const Request& request, const Error& why, const Reply& reply) {
  ++denied_;
  audit_.refused(request, why.context);
  reply(wire::Failure{why});
}

std::string Service::http_of(NodeId member) {
  if (member == options_.self) return http_;
  peers_.watch(parts_.master.members());
  return peers_.http_of(member);
}

wire::MasterStatus Service::status_for(const Caller& sender) {
  const ClusterState& state = parts_.registry.state();
  const Leadership leadership = parts_.log.leadership();
  const auto caller = parts_.master.identify(sender);
  const bool knows_rights =
      caller && (caller->is_trusted || !gate_.is_starting() || parts_.master.is_leading());
  const VisibleCounts counts =
      count_visible(state, knows_rights ? registry::AccessControl(state).rights_of(*caller)
                                        : registry::CallerRights());
  wire::MasterStatus status{.self = options_.self,
                            .cluster = options_.cluster,
                            .term = leadership.term,
                            .leader = leadership.leader,
                            .log_end = parts_.log.range().end.value(),
                            .applied = parts_.registry.last_change().value(),
                            .digest = parts_.registry.digest()[0],
                            .agents = counts.agents,
                            .frameworks = counts.frameworks,
                            .tasks = counts.tasks,
                            .jobs = counts.jobs,
                            .members = {},
                            .version = options_.version,
                            .process = options_.process,
                            .http = http_,
                            .format = state.format()};
  status.knows_await_reader = true;  // Only for 1.1.0: its clients read this. Delete it.
  // Only for 1.1.0: delete `has_receipts`. A leader of 1.1.0 may serve an earlier format.
  status.has_receipts = state.format() >= registry::format_oldest_served;
  status.disk_problem = disks_.problem();
  if (const auto failure = replog::why_stopped(parts_.log)) {
    if (failure->code == Errc::storage || failure->code == Errc::read_only)
      status.disk_problem = "its disk has failed: " + failure->context;
    status.failure = failure->message();
    status.is_disk_full = failure->code == Errc::disk_full;
  }
  status.is_https = is_https_;
  if (parts_.secrets) status.secrets_keys = parts_.secrets->key_names();
  status.now = host_.wall_now();
  status.missing_features = handover_.missing();
  if (apis_) status.apis = apis_();
  if (knows_rights && registry::AccessControl(state).allows(*caller, Right::view, {})) {
    status.missing_keys = missing_keys_of(state, std::to_address(parts_.secrets));
    status.needed_features = handover_.needed();
  }
  const std::vector<Peer>& members = parts_.master.members();
  peers_.watch(members);
  for (const Peer& member : members) {
    status.members.push_back({.id = member.id,
                              .endpoint = member.endpoint,
                              .reachable = peers_.is_reachable(member.id),
                              .certificate = peers_.certificate_of(member.id),
                              .clock_offset_seconds = peers_.clock_offset_seconds(member.id),
                              .seen_at = peers_.seen_at(member.id)});
  }
  return status;
}

void Service::set_alarm() { alarm_->set(requests_ ? requests_->deadline() : time_never); }

void Service::add_to(Metrics& of_master) const {
  home_->add_to(of_master);
  of_master.push_back(gauge("cluster_master_disk_fault",
                            "1 while this master's disk hangs or has failed.",
                            disks_.problem().empty() ? 0 : 1));
  of_master.push_back(gauge("cluster_master_clock_offset_seconds",
                            "The largest difference between another master's clock and this one's.",
                            peers_.clock_offset_max()));
  const RequestListener::Counts& counts = listener_.counts();
  const std::uint64_t refused = refused_ + (requests_ ? requests_->refused() : 0);
  const std::map<std::string_view, std::uint64_t> more = {
      {"cluster_master_sessions", listener_.sessions()},
      {"cluster_master_sessions_refused_total", counts.sessions_refused},
      {"cluster_master_protocol_errors_total", counts.protocol_errors},
      {"cluster_master_limits_hit_total", counts.refused + refused},
      {"cluster_master_permission_refused_total", denied_}};
  for (Metric& metric : of_master) {
    const auto one = more.find(metric.name);
    if (one != more.end()) metric.value += static_cast<double>(one->second);
  }
  if (!requests_) return;
  of_master.push_back(gauge("cluster_master_waiting_questions",
                            "Requests of operators' tools that wait for a change.",
                            requests_->pending()));
  of_master.push_back(gauge("cluster_master_change_readers",
                            "Clients that wait for changes of the state.", changes_.waiting()));
  const Metrics of_state = state_metrics(parts_.registry.state(), of_master);
  of_master.insert(of_master.end(), of_state.begin(), of_state.end());
}

}  // namespace cluster::operators
