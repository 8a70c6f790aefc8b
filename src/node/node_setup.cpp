#include "cluster/node_setup.hpp"

#include "agentlib/limits/systemd.hpp"
#include "cluster/node.hpp"
#include "node/admin_socket.hpp"
#include "replog/forming/note_file.hpp"
#include "replog/founding.hpp"
#include "replog/storage/directory.hpp"
#include "replog/storage/founding_note.hpp"

namespace cluster {

Result<NodeDirectory> NodeDirectory::inspect(const std::string& path) {
  const auto member = replog::read_directory(path);
  if (!member && member.error().code != Errc::not_found) return member.error();
  // A founder that was killed before its cluster formed continues from its note.
  const auto note = forming::read_note(path);
  if (!note) return note.error();
  return NodeDirectory{.is_new = !member && !*note,
                       .is_copy = member && member->is_copy,
                       .founders = note->is_listed() ? 0 : note->plan.members.size()};
}

Result<void> NodeDirectory::found(const NodeOptions& node) {
  LogOptions log = node.log;
  auto done = replog::check_can_found(log);
  if (done) done = replog::complete_founding(log);
  if (!done) return done;
  const forming::Note note{.round = 0,
                           .plan = {.round = 0, .cluster = log.cluster, .members = log.members},
                           .self = log.self,
                           .is_settled = true};
  if (const auto readable = forming::decode_note(encode(note)); !readable)
    return Error{Errc::invalid_argument, readable.error().context};
  const auto lock = replog::DirectoryLock::take(node.directory);
  if (!lock) return lock.error();
  const auto present = inspect(node.directory);
  if (!present) return present.error();
  if (!present->is_new) return replog::already_founded_error(node.directory);
  done = replog::FoundingNote{node.directory, log.founding_note_directory, log.cluster, log.self}
             .check_absent();
  return done ? forming::write_note(node.directory, note) : done;
}

std::string node_socket_in(const std::string& directory) { return node::socket_in(directory); }

Result<void> enter_user_scope(const std::string& scope) {
  return agentlib::leave_login_session(scope);
}

}  // namespace cluster
