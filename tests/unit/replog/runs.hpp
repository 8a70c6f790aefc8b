// Makes runs, and the entries that they stand for.
#pragma once

#include <string>
#include <vector>

#include "replog/protocol/run.hpp"
#include "replog/protocol/value_group.hpp"

namespace cluster::replog::test {

inline Bytes run_of_commands(SessionEntry head, const std::vector<std::string>& commands) {
  ByteWriter list;
  write_run_list(commands, list);
  head.verb = SessionVerb::run;
  head.command = list.view();
  ByteWriter out;
  write_session_entry(head, out);
  return Bytes(out.take());
}

inline Bytes entry_of_command(SessionEntry head, std::size_t index, const std::string& command) {
  head.verb = SessionVerb::command;
  head.sequence += index;
  head.command = command;
  ByteWriter out;
  write_session_entry(head, out);
  return Bytes(out.take());
}

// Returns a run of appends, or one of proposals.
inline ValueGroup run_of(Kind kind, const std::vector<std::string>& items, std::uint64_t term) {
  ByteWriter list;
  write_run_list(items, list);
  const Bytes data = kind == Kind::data ? Bytes(list.take())
                                        : run_of_commands({.session = 9, .sequence = 120}, items);
  ValueGroup run = ValueGroup::of_run({kind, data, term}).value();
  run.set_checksum();
  return run;
}

}  // namespace cluster::replog::test
