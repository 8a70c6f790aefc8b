#include "agentlib/storage/arrival_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include "agentlib/container/remove_tree.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/parse.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::array<std::string_view, 5> arrival_words{"copying", "complete", "adopting",
                                                        "discarded", "unused"};

// No volume can have such a name.
std::string name_of_arrival_note(const std::string& volume) { return volume + ",move"; }

}  // namespace

std::string encode_arrival_note(ArrivalNote note) {
  return std::to_string(note.move) + " " +
         std::string(arrival_words[static_cast<std::size_t>(note.state)]) + "\n";
}

std::optional<ArrivalNote> decode_arrival_note(std::string_view text) {
  ArrivalNote note;
  std::string_view rest = text;
  note.move = take_number<std::uint64_t>(rest).value_or(0);
  for (std::size_t i = 0; i < arrival_words.size(); ++i) {
    note.state = static_cast<ArrivalNote::State>(i);
    if (encode_arrival_note(note) == text) return note;
  }
  return std::nullopt;
}

Result<ArrivalNote> read_arrival_note(const std::string& directory, const std::string& volume) {
  const std::string path = directory + "/" + name_of_arrival_note(volume);
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return ArrivalNote{};
  const auto note = decode_arrival_note(read_file(path, 100).value_or(""));
  if (!note) return Error{Errc::corrupt, path + " cannot be read; remove it, and try again"};
  return *note;
}

Result<void> write_arrival_note(const std::string& directory, const std::string& volume,
                                ArrivalNote note) {
  const int code = write_file(directory, name_of_arrival_note(volume), encode_arrival_note(note),
                              {.durable = true});
  if (code != 0) return system_error("write to " + directory, code);
  return {};
}

Result<void> protect_from_move(const std::string& directory, const std::string& volume,
                               std::uint64_t move) {
  const auto latest = read_arrival_note(directory, volume);
  if (!latest) return latest.error();
  const bool has_copy = latest->move != 0 && latest->state <= ArrivalNote::State::complete;
  const std::string path = name_of_incoming(directory + "/" + volume);
  std::error_code ignored;
  if (latest->move == move || has_copy || !std::filesystem::is_directory(path, ignored)) return {};
  if (std::rename(path.c_str(), name_of_replaced(path).c_str()) == 0) return {};
  return system_error("rename " + path, errno);
}

Result<void> take_incoming(const std::string& directory, const std::string& volume) {
  const std::string path = directory + "/" + volume;
  const std::string copy = name_of_incoming(path);
  if (::access(copy.c_str(), F_OK) == 0) {
    if (auto reset = reset_identity(directory, volume); !reset) return reset;
    if (struct stat info{}; ::lstat(path.c_str(), &info) == 0) {
      if (auto kept = keep_as_replaced(directory, volume); !kept) return kept.error();
    }
    if (std::rename(copy.c_str(), path.c_str()) != 0) return system_error("name " + path, errno);
  } else if (::access(path.c_str(), F_OK) != 0) {
    return Error{Errc::not_found, "its copy was removed"};
  }
  remember_volume(directory, volume);
  const OwnedFile parent(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!parent || ::fsync(parent.get()) != 0) return system_error("sync " + directory, errno);
  return {};
}

Result<void> remove_incoming(const std::string& directory, const std::string& volume) {
  const std::string copy = name_of_incoming(directory + "/" + volume);
  if (::access(copy.c_str(), F_OK) != 0 || remove_tree(copy)) return {};
  return Error{Errc::storage, "some files are left in " + copy};
}

}  // namespace cluster::agentlib
