#include "master/controllers/volume_backups/chosen_copies.hpp"

#include <string>
#include <utility>

#include "master/controllers/volume_backups/histories.hpp"
#include "master/core.hpp"
#include "master/state/backup_holders.hpp"

namespace cluster::protection {
namespace {

void record_chosen_copy(master::ControllerContext& context, const std::string& key) {
  context.master.act(
      context.guard([&context, key](master::Timestamp at, master::Core* core, master::Effects&) {
        if (core == nullptr || !documents::volume_backups.find(context.state, key)) return;
        const auto note = [&](VolumeBackupHistory& history) {
          note_chosen_copy(history, {context.state, core->volume_reports()});
        };
        if (auto command = documents::volume_backups.update(context.state, key, note, at.wall))
          context.propose(*std::move(command));
      }));
}

}  // namespace

void record_chosen_copies(master::ControllerContext& context, const ClusterEvent& event) {
  if (const auto service = documents::volumes.key_of(event.document)) {
    const auto volumes = documents::volumes.find(context.state, *service);
    for (const VolumeHome& home : volumes.or_empty().homes) {
      if (!awaits_chosen_copy(&home)) continue;
      for (const auto& history : registry::backup_histories_of(context.state, home.volume))
        record_chosen_copy(context, history.key());
    }
  } else if (const auto key = documents::volume_backups.key_of(event.document)) {
    // Another change of the history may have come first.
    const auto history = documents::volume_backups.find(context.state, *key);
    if (history && awaits_chosen_copy(home_of(context.state, *history)))
      record_chosen_copy(context, history.key());
  }
}

}  // namespace cluster::protection
