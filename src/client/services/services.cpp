// The calls that list services and their instances.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "api/lists/service_lists.hpp"
#include "api/wire/service_messages.hpp"
#include "client/jobs/waiting.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/instance_parts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<std::vector<ServiceInfo>> list_services(Call call) {
  const wire::GetServices get{.project = call.project()};
  auto found = co_await select_services(call, get);
  if (!found) co_return found.error();
  std::vector<ServiceInfo> all;
  all.reserve(found->rows.size());
  for (wire::ServiceRow& row : found->rows) {
    if (call.shows(row.record.name)) all.push_back(operators::info_of(std::move(row)));
  }
  co_return all;
}

Op<ServiceInfo> get_service_info(Call call, std::string name) {
  auto row = co_await get_service_row(call, name);
  if (!row) co_return row.error();
  co_return operators::info_of(*std::move(row));
}

std::vector<InstanceInfo> shown_instances(const Call& call, const wire::GetInstances& request,
                                          const wire::InstanceRows& rows) {
  std::vector<InstanceInfo> all = operators::instances_in(rows);
  if (request.service.empty())
    std::erase_if(all, [&](const InstanceInfo& one) { return !call.shows(one.service); });
  return all;
}

class InstanceWatch final : public Source<std::vector<InstanceInfo>> {
 public:
  explicit InstanceWatch(InstancesOptions options)
      : request_{.service = std::move(options.service)} {}

  Op<std::optional<std::vector<InstanceInfo>>> next(Call call) override {
    for (;;) {
      // The first response shows that the cluster exists. Later, the watch waits for it to return.
      const bool is_first = request_.wait == Duration::zero();
      const auto rows = co_await call.ask<wire::InstanceRows>(request_);
      if (!rows && is_first) co_return rows.error();
      if (!rows) {
        const auto paused = co_await pause_after(call, rows.error());
        if (!paused) co_return paused.error();
      } else if (is_first || rows->cursor != request_.cursor) {
        request_.cursor = rows->cursor;
        request_.wait = std::chrono::seconds(30);
        co_return std::optional(shown_instances(call, request_, *rows));
      }
    }
  }

 private:
  wire::GetInstances request_;
};

Op<std::vector<InstanceInfo>> list_instances(Call call, InstancesOptions options) {
  wire::GetInstances get{.service = std::move(options.service)};
  if (get.service.empty()) {
    constexpr std::uint32_t tasks_per_part = 2500;
    const auto parts = co_await count_instance_parts(call, tasks_per_part);
    if (!parts) co_return parts.error();
    get.parts = *parts;
  }
  std::vector<InstanceInfo> all;
  for (; get.part < std::max(get.parts, 1U); ++get.part) {
    const auto rows = co_await call.ask<wire::InstanceRows>(get);
    if (!rows) co_return rows.error();
    std::ranges::move(shown_instances(call, get, *rows), std::back_inserter(all));
  }
  if (get.parts > 1) std::ranges::stable_sort(all, {}, &InstanceInfo::service);
  co_return all;
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<std::vector<ServiceInfo>> Client::ServiceApi::list() const {
  return calls::start(client_, calls::list_services);
}

Op<ServiceInfo> Client::ServiceApi::get(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_service_info, std::move(name));
}

Op<std::vector<InstanceInfo>> Client::ServiceApi::list_instances(InstancesOptions options) const {
  options.service = qualified_name(client_.project_, options.service);
  return calls::start(client_, calls::list_instances, std::move(options));
}

Stream<std::vector<InstanceInfo>> Client::ServiceApi::watch_instances(
    InstancesOptions options) const {
  options.service = qualified_name(client_.project_, options.service);
  return calls::stream<std::vector<InstanceInfo>>(
      client_, std::make_shared<calls::InstanceWatch>(std::move(options)));
}

}  // namespace cluster
