#include "client/masters/reports.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/model/clocks.hpp"
#include "client/start.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {
namespace {

Op<MasterReports> ask_each_master(Call call, std::vector<Endpoint> endpoints, Duration timeout) {
  std::vector<Response<wire::MasterStatus>> responses;
  const WallTime asked = call.host().wall_now();
  responses.reserve(endpoints.size());
  for (const Endpoint& endpoint : endpoints) {
    responses.push_back(call.ask_at<wire::MasterStatus>(endpoint, wire::GetStatus(), timeout));
  }
  MasterReports reports;
  for (auto& response : responses) {
    const auto status = co_await response;
    const Endpoint& endpoint = endpoints[reports.size()];
    MasterReport& report = reports.emplace_back();
    report.address = endpoint;
    if (status) {
      report.status = *status;
      report.info = master_info(endpoint, *status);
      report.info.clock_offset_seconds =
          clock_offset_of(status->now, asked, call.host().wall_now());
    } else {
      report.info = {.endpoint = endpoint, .problem = status.error().context};
      report.error = status.error();
    }
  }
  if (auto ended = call.ended()) co_return *ended;
  co_return reports;
}

const MasterReport* report_of_member(const MasterReports& reports, ClusterUid cluster,
                                     const MasterPeer& member) {
  const MasterReport* at_endpoint = nullptr;
  for (const MasterReport& report : reports) {
    if (report.info.cluster == cluster && report.info.id == member.id) return &report;
    if (report.address == member.endpoint) at_endpoint = &report;
  }
  return at_endpoint;
}

Op<MasterReports> ask_members_once(Call call, Duration timeout) {
  auto known = co_await ask_each_master(call, entry_points(call), timeout);
  if (!known) co_return known;
  if (known->empty()) co_return Error{Errc::unreachable, "no master is known yet"};
  const MasterReport* best = best_informed(*known);
  if (best == nullptr || best->info.members.empty()) co_return known;
  const MasterInfo source = best->info;

  std::vector<Endpoint> missing;
  for (const MasterPeer& member : source.members) {
    if (report_of_member(*known, source.cluster, member) == nullptr)
      missing.push_back(member.endpoint);
  }
  auto others = co_await ask_each_master(call, missing, timeout);
  if (!others) co_return others;
  known->insert(known->end(), others->begin(), others->end());
  MasterReports reports;
  for (const MasterPeer& member : source.members) {
    reports.push_back(*report_of_member(*known, source.cluster, member));
    reports.back().info.endpoint = member.endpoint;
  }
  co_return reports;
}

Op<std::vector<MasterInfo>> list_masters(Call call, MasterListOptions query) {
  auto asked = query.endpoints.empty()
                   ? ask_all_members(call, query.response_timeout)
                   : ask_each_master(call, query.endpoints, query.response_timeout);
  auto reports = co_await asked;
  if (!reports) co_return std::move(reports).error();
  const MasterReport* leader = leader_of(*reports);
  std::vector<MasterInfo> masters;
  for (MasterReport& report : *reports) {
    report.info.is_leader = &report == leader;
    masters.push_back(std::move(report.info));
  }
  co_return masters;
}

Op<NodeStatus> get_node_status(Call call) {
  const std::optional<Endpoint> socket = call.socket();
  if (!socket) {
    co_return Error{Errc::invalid_argument,
                    "this client has no `socket`; an embedded node has `Node::status`, and "
                    "`masters` asks remote ones"};
  }
  auto answer = co_await call.ask_at<wire::NodeAnswer>(*socket, wire::GetNode());
  if (!answer) co_return std::move(answer).error();
  co_return std::move(answer->status);
}

}  // namespace

std::vector<Endpoint> entry_points(const Call& call) {
  if (const auto socket = call.socket()) return {*socket};
  return call.masters();
}

// The leader may have changed while this client waited for it. If it has refused the connection at
// once, the followers had not named it yet, and one of them forwards the second request.
Op<MasterReports> ask_all_members(Call call, Duration timeout) {
  auto reports = co_await ask_members_once(call, timeout);
  const MasterReport* leader = reports ? unreached_leader(*reports) : nullptr;
  if (leader == nullptr) co_return reports;
  std::vector<Endpoint> addresses;
  for (const MasterReport& report : *reports) {
    if (report.info.is_up || (&report == leader && report.error.code == Errc::unreachable))
      addresses.push_back(report.address);
  }
  const auto again = co_await ask_each_master(call, addresses, timeout);
  if (!again) co_return again;
  for (MasterReport& report : *reports) {
    const auto fresh = std::ranges::find(*again, report.address, &MasterReport::address);
    if (fresh == again->end()) continue;
    const Endpoint endpoint = report.info.endpoint;
    report = *fresh;
    report.info.endpoint = endpoint;
  }
  co_return reports;
}

Op<MasterReports> ask_until_leader_is_certain(Call call, Duration timeout) {
  // A master counts another one as reachable for up to three seconds after its last response.
  const Time certain_at = call.host().now() + std::chrono::seconds(3);
  constexpr Duration pause = std::chrono::milliseconds(100);
  while (true) {
    const bool is_last = call.host().now() >= certain_at;
    auto reports = co_await ask_all_members(call, timeout);
    if (is_last || !reports || unreached_leader(*reports) == nullptr) co_return reports;
    const auto slept = co_await call.sleep(pause);
    if (!slept) co_return slept.error();
  }
}

const MasterReport* unreached_leader(const MasterReports& reports) {
  if (leader_of(reports) != nullptr) return nullptr;
  for (const MasterReport& follower : reports) {
    const auto& members = follower.info.members;
    const auto named = std::ranges::find(members, follower.info.leader, &MasterPeer::id);
    if (named == members.end() || !named->is_reachable) continue;
    for (const MasterReport& report : reports) {
      if (!report.info.is_up && report.info.endpoint == named->endpoint) return &report;
    }
  }
  return nullptr;
}

const MasterReport* leader_of(const MasterReports& reports) {
  const MasterReport* leader = nullptr;
  for (const MasterReport& report : reports) {
    if (!report.info.is_leader) continue;
    if (leader == nullptr || report.info.term > leader->info.term) leader = &report;
  }
  return leader;
}

const MasterReport* best_informed(const MasterReports& reports) {
  const MasterReport* best = leader_of(reports);
  if (best != nullptr) return best;
  for (const MasterReport& report : reports) {
    if (!report.info.is_up) continue;
    if (best == nullptr || report.info.log_end > best->info.log_end) best = &report;
  }
  return best;
}

MasterInfo master_info(const Endpoint& endpoint, const wire::MasterStatus& status) {
  MasterInfo info{.endpoint = endpoint,
                  .is_up = true,
                  .id = status.self,
                  .cluster = status.cluster,
                  .is_leader = status.leader && status.leader == status.self,
                  .leader = status.leader,
                  .term = status.term,
                  .log_end = status.log_end,
                  .applied = status.applied,
                  .digest = status.digest,
                  .version = status.version,
                  .pid = status.process,
                  .http = status.http,
                  .missing_keys = status.missing_keys,
                  .missing_features = status.missing_features,
                  .needed_features = status.needed_features,
                  .disk_problem = status.disk_problem};
  if (!status.forwarder.empty())
    info.problem = "this client reaches it only through " + status.forwarder;
  for (const wire::MasterRow& member : status.members) {
    if (member.id == status.self) info.certificate = member.certificate;
    info.members.push_back({.id = member.id,
                            .endpoint = member.endpoint,
                            .is_reachable = member.reachable,
                            .clock_offset_seconds = member.clock_offset_seconds,
                            .seen_at = member.seen_at});
  }
  return info;
}

bool is_majority(std::size_t answering, std::size_t masters) { return answering > masters / 2; }

std::string no_leader_text(std::size_t answering, std::size_t masters) {
  std::string of = fmt::format("{} of {} {}", answering, count_of(masters, "master"),
                               answering == 1 ? "answers" : "answer");
  if (answering == 0) return "no master answers";
  if (is_majority(answering, masters)) return of + ", enough to elect one, but none leads yet";
  return fmt::format("no master leads: {}, and {} are needed", of, masters / 2 + 1);
}

}  // namespace cluster::calls

namespace cluster {

Op<std::vector<MasterInfo>> Client::MasterApi::list(MasterListOptions query) const {
  return calls::start(client_, calls::list_masters, std::move(query));
}

Op<NodeStatus> Client::MonitoringApi::node_status() const {
  return calls::start(client_, calls::get_node_status);
}

}  // namespace cluster
