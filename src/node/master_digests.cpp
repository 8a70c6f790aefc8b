#include "node/master_digests.hpp"

#include <utility>
#include <vector>

#include "api/model/format.hpp"
#include "master/replica/shared_snapshot.hpp"
#include "master/state/command_codec.hpp"

namespace cluster::node {
namespace {

Result<std::string> difference_of(SnapshotReader& here, SnapshotReader& there) {
  auto ours = registry::restore_shared(here);
  if (!ours) return std::move(ours).error();
  auto theirs = registry::restore_shared(there);
  if (!theirs) return std::move(theirs).error();
  return registry::first_difference(*ours, *theirs);
}

}  // namespace

MasterDigests::MasterDigests(runtime::Host& host, Log& log, registry::RegistryDriver& registry,
                             MasterDigestOptions options)
    : host_(host),
      log_(log),
      registry_(registry),
      version_(std::move(options.version)),
      logger_(host.logger().with_part("registry")),
      watch_(host, log,
             {.interval =
                  options.interval > Duration() ? options.interval : MasterDigestOptions().interval,
              .directory = std::move(options.directory),
              .replica = "master",
              // After an upgrade, comparisons are also how masters agree on the newer format.
              .has_news =
                  [&registry, compares = options.interval > Duration()](Position since) {
                    const ClusterState& state = registry.state();
                    const bool is_behind = state.format() < registry::format_newest();
                    if (!compares) return is_behind && !state.has_earlier_permissions();
                    return is_behind || registry.last_change() > since;
                  },
              .is_urgent =
                  [&registry] { return registry.state().format() < registry::format_newest(); },
              .difference = difference_of}) {
  registry_.on_note([this](Position at, const registry::DigestNote& note) { on_note(at, note); });
}

MasterDigests::~MasterDigests() { registry_.on_note(nullptr); }

void MasterDigests::on_note(Position at, const registry::DigestNote& note) {
  if (const auto* report = std::get_if<registry::ReportDigest>(&note)) {
    formats_.on(*report);
    raise_format();
    return watch_.on_report(*report);
  }
  auto view = registry_.begin_snapshot();
  if (!view) return;
  if (watch_.on_compare(at, registry_.digest(), *std::move(view))) formats_.begin(at);
}

// All members that keep the state must agree, including learners and members that are down: one
// that can't read the format would stop immediately.
void MasterDigests::raise_format() {
  if (!log_.leadership().is_self) return;
  std::vector<NodeId> keepers;
  for (const MemberInfo& member : log_.members().members) {
    if (member.role != MemberRole::witness && member.has_joined) keepers.push_back(member.id);
  }
  const auto agreed = formats_.agreed(keepers);
  if (!agreed || *agreed <= registry_.state().format()) return;
  // Proposes only once. If the command is lost, the next comparison repeats it.
  formats_.begin({});
  logger_.info("raises the state's format", "to", *agreed);
  const RaiseFormat raise{.format = *agreed, .by = version_};
  log_.append(encode(ClusterCommand(raise))).then([](const Result<Position>&) {});
}

}  // namespace cluster::node
