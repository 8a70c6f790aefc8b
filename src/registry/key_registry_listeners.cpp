// The parts of a member's registry that others use: comparing digests and serving clients.
#include "registry/digests/digest_watch.hpp"
#include "registry/key_registry_core.hpp"
#include "registry/keys/keys_difference.hpp"
#include "registry/service/key_listener.hpp"
#include "replog/open.hpp"

namespace cluster {

using registry::KeysState;

namespace {

Result<std::string> difference_of(SnapshotReader& here, SnapshotReader& there) {
  auto ours = KeysState::restore(here);
  if (!ours) return std::move(ours).error();
  auto theirs = KeysState::restore(there);
  if (!theirs) return std::move(theirs).error();
  return registry::first_difference(*ours, *theirs);
}

}  // namespace

void Registry::Core::open_listeners() {
  auto has_news = [this](Position since) {
    return applied() > since && own_log->members().members.size() > 1;
  };
  digests = std::make_unique<registry::DigestWatch>(
      host, *own_log,
      registry::DigestWatchOptions{.interval = options.digest_interval,
                                   .directory = options.log.directory,
                                   .has_news = has_news,
                                   .difference = difference_of});
  auto read_state = [this](const wire::ReadSnapshot& asked,
                           std::function<void(Result<Bytes>)> done) {
    digests->read_state(asked, std::move(done));
  };
  auto removed = [this, cache = std::vector<NodeId>()]() mutable -> const std::vector<NodeId>& {
    return replog::removed_members(*own_log, cache);
  };
  const std::size_t watches = options.client_watches_max;
  listener = std::make_unique<registry::KeyListener>(
      host, replog::listener_of(*own_log), shared_from_this(),
      registry::KeyDoorOptions{.serves_clients = options.serve_clients,
                               .clients_max = options.clients_max,
                               .limits = {.questions = 2 * watches + 10'000, .watches = watches},
                               .read_state = read_state,
                               .removed_members = removed});
}

// Called with the mutex held. The state includes exactly the entries before this one.
void Registry::Core::on_digest_note(Position at, const registry::DigestNote& note) {
  if (const auto* report = std::get_if<registry::ReportDigest>(&note)) {
    return host.post([weak = weak_from_this(), report = *report] {
      auto core = weak.lock();
      if (core && core->digests) core->digests->on_report(report);
    });
  }
  host.post([weak = weak_from_this(), at, digest = state.digest(), view = state.begin_snapshot()] {
    auto core = weak.lock();
    if (core && core->digests) core->digests->on_compare(at, digest, view);
  });
}

}  // namespace cluster
