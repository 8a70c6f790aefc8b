#include "cluster/node_setup.hpp"

#include "agentlib/limits/systemd.hpp"
#include "node/admin_socket.hpp"
#include "replog/forming/note_file.hpp"
#include "replog/storage/directory.hpp"

namespace cluster {

Result<NodeDirectory> NodeDirectory::inspect(const std::string& path) {
  const auto member = replog::read_directory(path);
  if (!member && member.error().code != Errc::not_found) return member.error();
  // A founder that was killed before its cluster formed continues from its note.
  const auto note = forming::read_note(path);
  if (!note) return note.error();
  return NodeDirectory{.is_new = !member && !*note,
                       .is_copy = member && member->is_copy,
                       .founders = note->plan.members.size()};
}

std::string node_socket_in(const std::string& directory) { return node::socket_in(directory); }

Result<void> enter_user_scope(const std::string& scope) {
  return agentlib::leave_login_session(scope);
}

}  // namespace cluster
