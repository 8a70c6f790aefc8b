#include "client/receipt_notes.hpp"

#include <algorithm>
#include <sstream>

#include "base/bytes/compression.hpp"

namespace cluster::calls {

Bytes note_of_lines(const std::vector<std::string>& lines) {
  constexpr std::size_t plain_size_max = 4096;
  std::string text;
  for (const std::string& line : lines) text.append(line).push_back('\n');
  const Bytes smaller = text.size() > plain_size_max ? compress(text) : Bytes();
  return smaller.empty() ? Bytes(std::move(text)) : smaller;
}

Result<std::vector<std::string>> lines_of_note(const Bytes& note) {
  constexpr std::size_t text_size_max = 16U << 20;
  const Result<Bytes> whole =
      is_compressed(note.view()) ? decompress(note.view(), text_size_max) : note;
  if (!whole) return whole.error();
  // The leader reads notes for HTTP calls, and each item takes far more memory than its text.
  const auto items = std::ranges::count(whole->view(), ',');
  if (items > 1 << 20 || std::ranges::count(whole->view(), '\n') > 1 << 16)
    return Error{Errc::too_large, "the receipt of this idempotency key has too many items"};
  std::vector<std::string> lines;
  std::istringstream text{std::string(whole->view())};
  for (std::string line; std::getline(text, line);) lines.push_back(line);
  return lines;
}

std::optional<std::string> noted_id(const Bytes& note, const std::string& name) {
  const auto lines = lines_of_note(note);
  for (std::size_t i = 0; lines && i + 1 < lines->size(); i += 2) {
    if ((*lines)[i] == name) return (*lines)[i + 1];
  }
  return std::nullopt;
}

}  // namespace cluster::calls
