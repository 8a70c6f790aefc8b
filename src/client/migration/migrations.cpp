// Runs a `MigrationCoordinator` on real clusters, as a stream.
#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "api/wire/member_messages.hpp"
#include "base/random.hpp"
#include "base/text/hex.hpp"
#include "client/migration/cluster_site.hpp"
#include "client/steps/call_host.hpp"
#include "client/steps/on_thread.hpp"
#include "client/steps/work_source.hpp"
#include "cluster/contexts.hpp"
#include "cluster/migration.hpp"

namespace cluster::calls {
namespace {

using MigrationSource = WorkSource<MigrationEvent>;

class CallMigrationHost final : public CallHost<MigrationHost> {
 public:
  explicit CallMigrationHost(const MigrationSource::Context& context)
      : CallHost(context.call), context_(context) {}

  std::string new_id() override { return hex_of(system_random()); }
  void report(MigrationEvent event) override { context_.report(std::move(event)); }

 private:
  const MigrationSource::Context& context_;
};

Result<void> coordinate_migration(const MigrationSource::Context& context, const Client& target,
                                  const MigrationOrder& order) {
  if (!is_project_name(order.project) || order.project == default_project) {
    return Error{Errc::invalid_argument,
                 "name one of `cluster projects`, but not the default project"};
  }
  const Call from = context.call.with_project(order.project);
  const Call to =
      ClientAccess::call_of(ClientAccess::borrow(target, context.stop)).with_project(order.project);
  CallMigrationHost host(context);
  ClusterSite source_site(host, from, to);
  ClusterSite target_site(host, to, from);
  return MigrationCoordinator(host, source_site, target_site, order).run();
}

// The destructor of the client's runtime waits while the result exists.
std::shared_ptr<void> hold_runtime(const Client& client) {
  const auto is_held = std::make_shared<std::atomic<bool>>(true);
  static_cast<void>(ClientAccess::call_of(client).detached().blocking([is_held] {
    is_held->wait(true);
    return Result<void>();
  }));
  return {nullptr, [is_held](void*) {
            *is_held = false;
            is_held->notify_all();
          }};
}

Stream<MigrationEvent> migration_to_client(const Client& source, const Client& target,
                                           const MigrationOrder& order) {
  const auto work = [held = hold_runtime(target), borrowed = ClientAccess::borrow(target, {}),
                     order](const MigrationSource::Context& context) {
    return coordinate_migration(context, borrowed, order);
  };
  const auto events =
      std::make_shared<Stream<MigrationEvent>>(stream_work<MigrationEvent>(source, work));
  // The stream keeps the target's connection open, like that of the source.
  return Stream<MigrationEvent>([events, target] { return events->next(); });
}

Stream<MigrationEvent> migration_to_context(const Client& source, std::string name,
                                            const MigrationOrder& order) {
  return stream_work<MigrationEvent>(
      source, [to = std::move(name), order](const MigrationSource::Context& context) {
        if (to.empty() && order.is_abort)
          return coordinate_migration(context, context.client,
                                      {order.project, order.options, true, false});
        const auto target = ContextClient::open(to, context.call.timeout());
        return target ? coordinate_migration(context, target->client(), order) : target.error();
      });
}

MigrationOrder order_to_abort(std::string project, AbortMigrationOptions options) {
  return {.project = std::move(project), .options = {.force = options.force}, .is_abort = true};
}

Result<std::vector<MigrationInfo>> list_migrations(const Call& call) {
  std::vector<MigrationInfo> all;
  const auto found = call.ask<wire::MigrationRows>(wire::GetMigrations{call.project()}).get();
  if (!found) return found.error();
  for (const wire::MigrationRow& row : found->rows) all.push_back(row.record.info);
  return all;
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Stream<MigrationEvent> migrate_project(const Client& source, const Client& target,
                                       const std::string& project, MigrationOptions options) {
  return calls::migration_to_client(source, target, {project, options});
}

Stream<MigrationEvent> abort_project_migration(const Client& source, const Client& target,
                                               const std::string& project,
                                               AbortMigrationOptions options) {
  return calls::migration_to_client(source, target, calls::order_to_abort(project, options));
}

Stream<MigrationEvent> Client::MigrationApi::run(std::string name, std::string to,
                                                 MigrationOptions options) const {
  return calls::migration_to_context(client_, std::move(to), {std::move(name), options});
}

Stream<MigrationEvent> Client::MigrationApi::abort(std::string name, std::string to,
                                                   AbortMigrationOptions options) const {
  return calls::migration_to_context(client_, std::move(to),
                                     calls::order_to_abort(std::move(name), options));
}

Stream<MigrationEvent> Client::MigrationApi::take_over(std::string name) const {
  const calls::MigrationOrder order{.project = std::move(name), .is_takeover = true};
  return calls::stream_work<MigrationEvent>(
      client_, [order](const calls::MigrationSource::Context& context) {
        return calls::coordinate_migration(context, context.client, order);
      });
}

Op<std::vector<MigrationInfo>> Client::MigrationApi::list() const {
  return calls::start_on_thread(client_, calls::list_migrations);
}

}  // namespace cluster
