// Access to the files below one directory whose contents are not trusted: no path and no link leads
// out of it. Absolute links are followed as if the directory were the root.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>
#include <string_view>

#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

struct FileOwner {
  uid_t user = static_cast<uid_t>(-1);  // -1: this process's user.
  gid_t group = static_cast<gid_t>(-1);
};

class ConfinedDirectory {
 public:
  // Directories that are created on the way to a path get this owner.
  static Result<ConfinedDirectory> open(const std::string& directory, FileOwner owner = {});

  // Makes it the directory of an image's layer. Whatever is in the way of a directory there gives
  // way to it, and links may lead to directories that do not exist yet.
  void set_layer() { is_layer_ = true; }
  // From now on, `find` fails if a directory is missing.
  void stop_creating() { is_finished_ = true; }

  // A name in a directory, for the calls whose names end in "at". The name itself is not followed.
  struct Place {
    int directory = -1;  // Open until the next call.
    std::string name;
  };
  // Finds the directory that holds `path`, and creates it if it is missing. Fails with
  // `invalid_argument` if the path is empty or contains "..".
  Result<Place> find(std::string_view path);

  // Opens the directory `path` itself, for the calls whose names end in "at".
  Result<OwnedFile> open_directory(const std::string& path) { return open_directory(path, 0); }

  // Must be called after a name was removed, because it may have been on the way to a directory.
  void on_removed() { is_outdated_ = true; }

  // The paths of directories that a layer has only because something is below them. So it does not
  // say what their modes and owners are.
  const std::set<std::string>& implied() const { return implied_; }
  // Must be called when the layer does say it, or replaces the directory.
  void on_described(const Place& place);

 private:
  ConfinedDirectory(OwnedFile root, FileOwner owner) : root_(std::move(root)), owner_(owner) {}

  Result<OwnedFile> open_directory(const std::string& path, int links);
  Result<OwnedFile> open_behind_link(int parent, const std::string& name, int links);
  Result<OwnedFile> make_directory(int parent, const std::string& name);
  std::string path_of(int directory, const std::string& name) const;

  OwnedFile root_;
  FileOwner owner_;
  bool is_layer_ = false;
  bool is_finished_ = false;
  std::set<std::string> implied_;
  // The last directory that was found. Most files of an archive follow their neighbours.
  OwnedFile last_;
  std::string last_path_;
  bool is_outdated_ = true;
};

// Like `system_error`, for a path that a user has chosen. If it is too long or another file is in
// its way, the code is `invalid_argument`, because no other attempt or machine would help.
Error path_error(std::string_view action, int code);

// Returns `path` without empty parts, "." and a leading "/". Fails if it contains "..", or nothing.
Result<std::string> plain_path(std::string_view path);

// The same for a name in an archive, where ".." takes the part before it away. Fails if it leads
// out of the archive's directory. Empty: it is that directory itself.
Result<std::string> path_in_archive(std::string_view path);

}  // namespace cluster::agentlib
