#include "formats/log_directory/unvouched_backup.hpp"

#include <string>

#include "replog/recovery/new_cluster.hpp"

namespace cluster::replog {

Result<void> check_has_data(const BackupHead& head, std::uint64_t entries) {
  if (head.is_vouched || head.snapshot) return {};
  const std::uint64_t own_entries = distance(head.first, head.end) - entries;
  // A log without a state keeps the entry that has truncated it.
  if (head.first > Position(1) && (always_has_state(head.content) || own_entries == 0)) {
    return Error{Errc::corrupt,
                 "the backup lacks the state before position " + to_field(head.first) +
                     ", which was not in its member's directory; use another backup"};
  }
  // Each round begins with at most one entry. A removed witness also has a change that made it one,
  // one that removed it, and what it has left out.
  const std::uint64_t rounds = ballot_of(head.term).round % rounds_skipped;
  if (entries > 0 || own_entries < rounds + 3) return {};
  return Error{Errc::corrupt,
               "the backup has no state, and no entry at any of its " +
                   std::to_string(own_entries) +
                   " positions: it is of a removed witness, or its log was empty; use another "
                   "backup, or found an empty log"};
}

}  // namespace cluster::replog
