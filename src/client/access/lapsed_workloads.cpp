#include "client/access/lapsed_workloads.hpp"

#include <fmt/format.h>

#include <utility>

#include "api/wire/access_messages.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<std::vector<LapsedWorkload>> get_lapsed_workloads(Call call) {
  auto answer = co_await call.ask<wire::LapsedWorkloadRows>(wire::GetLapsedWorkloads());
  if (!answer) co_return answer.error();
  co_return std::move(answer->rows);
}

Finding finding_of_lapse(const LapsedWorkload& one) {
  return {
      .severity = FindingSeverity::broken,
      .what = fmt::format("The identity of {} {} has lapsed, because {} {}.", one.kind, one.name,
                          one.submitter, one.is_revoked ? "is revoked" : "may no longer run it"),
      .todo = {
          fmt::format("Review its file, and {} it again as another user. A restart does not help.",
                      one.kind == "job" ? "submit" : "deploy")}};
}

}  // namespace

Op<std::vector<Finding>> check_lapsed_workloads(Call call) {
  const auto lapsed = co_await get_lapsed_workloads(call);
  if (!lapsed) co_return lapsed.error();
  std::vector<Finding> findings;
  for (const LapsedWorkload& one : *lapsed) findings.push_back(finding_of_lapse(one));
  co_return findings;
}

}  // namespace cluster::calls

namespace cluster {

Op<std::vector<LapsedWorkload>> Client::AccessApi::lapsed_workloads() const {
  return calls::start(client_, calls::get_lapsed_workloads);
}

}  // namespace cluster
