// Reads a build context as Docker does: without the files that its ignore file lists. This blocks.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::transfers {

class BuildContext {
 public:
  // `ignore_file` replaces the .containerignore or .dockerignore of the directory.
  explicit BuildContext(std::string directory, const std::string& ignore_file = {});

  struct Entry {
    std::string path;  // It is relative to the context.
    unsigned mode = 0;
  };

  bool has_ignore_file() const { return !rules_.empty(); }

  // Returns at least what these sources of an instruction need, parents first. They may have
  // wildcards and variables.
  Result<std::vector<Entry>> list(const std::vector<std::string>& sources) const;

  // Creates the directory `to` with these entries. Returns a digest of all but their times.
  Result<std::string> copy(const std::vector<Entry>&, const std::string& to) const;

 private:
  struct Rule {
    std::string pattern;
    bool is_exception = false;
  };
  struct Walk;

  bool is_ignored(std::string_view path) const;
  bool may_have_exceptions(const std::string& directory) const;
  Result<void> visit(const std::string& directory, Walk&) const;

  std::string directory_;
  std::vector<Rule> rules_;
};

}  // namespace cluster::transfers
