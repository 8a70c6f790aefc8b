// Decides how a directory starts from its content, the options and the formation: either with a
// note from which forming continues, or with complete options.
#pragma once

#include <optional>
#include <string>

#include "cluster/formation.hpp"
#include "replog/forming/messages.hpp"

namespace cluster::forming {

struct Beginning {
  LogOptions options;
  // The address at which others reach this node; if it has no host, the host must be found out.
  Endpoint endpoint;
  Note note;                                // The state from which forming continues.
  std::optional<Formation::Expect> expect;  // Set if the other founders must be found first.
  // Set if the note is damaged; the log then works without it.
  std::string note_problem;
};

// Reads the note, and writes it if no other node is needed to form. The directory must be locked.
// Returns the same errors as `Forming::start`.
Result<Beginning> begin(LogOptions, const Formation&, const Endpoint& advertise);

// Returns the options with what the note says about founding or joining.
LogOptions complete(LogOptions, const Note&);

}  // namespace cluster::forming
