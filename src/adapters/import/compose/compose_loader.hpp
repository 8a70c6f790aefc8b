// Computes what `docker compose config` shows: the files with their overrides, `include`,
// `extends`, variables and env files. Its relative paths begin at the first file's directory.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "adapters/import/compose/compose_variables.hpp"
#include "adapters/import/formats.hpp"

namespace cluster::importing::compose {

class Loader {
 public:
  // Adds errors and remarks to `result`. All arguments must outlive the loader.
  Loader(const std::vector<const Source*>& files, const ImportRequest&, Imported& result);

  const Json& model() const { return model_; }
  const std::string& name() const { return name_; }  // Empty: neither files nor folder have one.
  const std::string& directory() const { return first_.directory; }
  const Texts& variables() const { return scopes_.front(); }
  const Texts& variables_of(const std::string& service) const;  // An included file has its own.

  Result<std::string> read(const std::string& path) const;
  std::string absolute(const std::string& path) const;
  // Returns the last file that has this place of the model, or most of it.
  const Source& source_of(const std::string& place) const;

 private:
  struct Scope {
    std::string directory;  // The file's relative paths begin here.
    const Texts& variables;
    int depth = 0;
  };

  void read_variables();
  void choose_name(const std::vector<const Source*>& files);
  void add_env_files(const std::vector<InputFile>&, Texts& variables);
  const Source* find_override();
  // Returns null after an error, which names this place of `from`.
  const Source* open(const std::string& path, const Source& from, const std::string& place);
  Json canonical(const Source&, const Scope&);
  void interpolate_all(Json&, const std::string& place, const Source&, const Texts&);
  Json load(const std::vector<const Source*>&, const Scope&);
  Json included(const Json& entry, const std::string& place, const Source&, const Scope&);
  Json extended(const Json& file, const std::string& service, const Source&, const Scope&);
  std::string shown(const std::string& path) const;
  void fail(const Source&, const std::string& place, const std::string& what);

  const Source& first_;
  const ImportRequest& request_;
  Imported& result_;
  std::deque<Document> documents_;
  std::map<std::string, Source> opened_;
  std::vector<const Source*> merged_;
  std::deque<Texts> scopes_;
  std::map<std::string, const Texts*> service_variables_;
  std::set<std::string> reported_;  // The variables that are not set.
  int references_ = 0;
  std::string name_;
  Json model_;
};

std::string unset_variable_text(const std::string& name);

}  // namespace cluster::importing::compose
