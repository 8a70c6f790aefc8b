// The form of the notes that calls leave in receipts (receipts.hpp): lines of text, which are
// compressed if they are long. A public record is one line of JSON, and must be among those of
// json/noted_records.cpp.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/client/json.hpp"

namespace cluster::calls {

Bytes note_of_lines(const std::vector<std::string>&);
Result<std::vector<std::string>> lines_of_note(const Bytes&);

// For a note whose lines are names, each followed by the id that it has meant.
std::optional<std::string> noted_id(const Bytes& note, const std::string& name);

template <class Record>
Bytes note_of(const std::vector<Record>& records) {
  std::vector<std::string> lines;
  lines.reserve(records.size());
  for (const Record& record : records) lines.push_back(record_to_json(record));
  return note_of_lines(lines);
}
template <class Record>
Bytes note_of(const Record& record) {
  return note_of_lines({record_to_json(record)});
}

template <class Record>
Result<void> read_note(const Bytes& note, std::vector<Record>& records) {
  const auto lines = lines_of_note(note);
  if (!lines) return lines.error();
  for (const std::string& line : *lines) {
    auto record = record_from_json<Record>(line);
    if (!record) {
      return Error{Errc::unsupported,
                   "the change is done, but another version has stored its result: " +
                       record.error().context,
                   Outcome::maybe};
    }
    records.push_back(*std::move(record));
  }
  return {};
}
template <class Record>
Result<void> read_note(const Bytes& note, Record& record) {
  std::vector<Record> records;
  if (auto read = read_note(note, records); !read) return read;
  if (records.size() != 1)
    return Error{Errc::protocol, "the receipt lacks the call's result", Outcome::maybe};
  record = std::move(records.front());
  return {};
}

}  // namespace cluster::calls
