#include "adapters/import/compose/compose_loader.hpp"

#include <algorithm>
#include <utility>

#include "adapters/import/compose/compose_merge.hpp"
#include "adapters/import/compose/compose_parts.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"

namespace cluster::importing::compose {
namespace {

constexpr int reference_depth_max = 16;
constexpr int file_references_max = 500;

}  // namespace

std::string unset_variable_text(const std::string& name) {
  return "uses the variable " + name + ", which has no value, so it became empty: --var " + name +
         "=VALUE";
}

Loader::Loader(const std::vector<const Source*>& files, const ImportRequest& request,
               Imported& result)
    : first_(*files.front()), request_(request), result_(result) {
  read_variables();
  std::vector<const Source*> all = files;
  if (files.size() == 1 && request.finds_override && has_default_compose_name(first_.file)) {
    if (const std::string* list = lookup_in(variables())("COMPOSE_FILE");
        list != nullptr && !list->empty()) {
      all.clear();
      for (const std::string& path : split<std::string>(*list, ":"))
        all.push_back(open(path, first_, ""));
    } else {
      all.push_back(find_override());
    }
    std::erase(all, nullptr);
  }
  choose_name(all);
  model_ = load(all, {.directory = ".", .variables = variables()});
}

const Texts& Loader::variables_of(const std::string& service) const {
  const auto found = service_variables_.find(service);
  return found == service_variables_.end() ? variables() : *found->second;
}

Result<std::string> Loader::read(const std::string& path) const {
  if (!request_.read_file) return Error{Errc::not_found, path + ": cannot be read"};
  return request_.read_file(first_.file, path.starts_with('~') ? absolute(path) : path);
}

std::string Loader::absolute(const std::string& path) const {
  if (!path.starts_with('~')) return joined_path(directory(), path);
  const std::string* home = lookup_in(variables())("HOME");
  return joined_path(home == nullptr ? "/root" : *home, "./" + path.substr(1));
}

const Source& Loader::source_of(const std::string& place) const {
  const Source* best = &first_;
  int most = 0;
  for (const Source* source : merged_) {
    const int depth = source->document->locate(place).depth;
    if (depth >= most) best = source;
    most = std::max(most, depth);
  }
  return *best;
}

void Loader::read_variables() {
  Texts& values = scopes_.emplace_back(request_.variables);
  values.insert(request_.environment.begin(), request_.environment.end());
  if (!request_.env_files.empty()) return add_env_files(request_.env_files, values);
  const auto bytes = read(".env");
  if (bytes) add_env_files({{.name = shown(".env"), .bytes = *bytes}}, values);
  if (!bytes && bytes.error().code == Errc::permission) fail(first_, "", bytes.error().context);
}

void Loader::choose_name(const std::vector<const Source*>& files) {
  name_ = compose_project_name(directory().substr(directory().rfind('/') + 1));
  for (const Source* file : files) {
    std::set<std::string> unset;
    const auto own = interpolate(scalar_text(field_in(file->document->value, "name")),
                                 lookup_in(variables()), unset);
    if (own && !own->empty()) name_ = result_.application = compose_project_name(*own);
  }
  std::string& variable = scopes_.front()["COMPOSE_PROJECT_NAME"];
  if (!variable.empty()) name_ = variable;
  if (!request_.project.empty()) name_ = request_.project;
  variable = name_;
}

void Loader::add_env_files(const std::vector<InputFile>& files, Texts& variables) {
  Texts values;
  for (const InputFile& file : files) {
    std::set<std::string> unset;
    const auto done = read_env_file(file.bytes, lookup_in(variables), values, unset);
    if (!done) result_.errors.push_back({.file = file.name, .what = done.error().context});
    for (const std::string& name : unset)
      result_.remarks.push_back({.file = file.name, .what = unset_variable_text(name)});
  }
  variables.merge(values);
}

const Source* Loader::find_override() {
  for (const char* name : {"compose.override.yml", "compose.override.yaml",
                           "docker-compose.override.yml", "docker-compose.override.yaml"}) {
    const auto bytes = read(name);
    if (bytes || bytes.error().code == Errc::permission) return open(name, first_, "");
  }
  return nullptr;
}

const Source* Loader::open(const std::string& path, const Source& from, const std::string& place) {
  if (++references_ > file_references_max) {
    fail(from, place, "refers to too many files; do they refer to each other?");
    return nullptr;
  }
  if (const auto known = opened_.find(path); known != opened_.end()) return &known->second;
  const auto bytes = read(path);
  if (!bytes) {
    fail(from, place, "needs " + bytes.error().context);
    return nullptr;
  }
  const auto text = decode_text(*bytes);
  auto documents =
      text ? read_yaml(*text, YamlNumbers::go) : Result<std::vector<Document>>(text.error());
  if (!documents || documents->size() > 1) {
    result_.errors.push_back({.file = shown(path),
                              .what = documents ? "1:1: the file has several documents; keep one"
                                                : documents.error().context});
    return nullptr;
  }
  documents_.push_back(documents->empty() ? Document() : std::move(documents->front()));
  return &(opened_[path] = {.document = &documents_.back(), .file = shown(path)});
}

Json Loader::canonical(const Source& source, const Scope& scope) {
  Json file = source.document->value;
  if (!file.is_object()) {
    if (!file.is_null()) fail(source, "", "a file of Docker Compose is an object with `services`");
    return Json::object();
  }
  interpolate_all(file, "", source, scope.variables);
  canonicalize(file, scope.directory);
  return file;
}

void Loader::interpolate_all(Json& value, const std::string& place, const Source& source,
                             const Texts& variables) {
  if (value.is_string()) {
    std::set<std::string> unset;
    auto text = interpolate(value.get_ref<const std::string&>(), lookup_in(variables), unset);
    if (!text) return fail(source, place, text.error().context);
    value = *std::move(text);
    for (const std::string& name : unset) {
      if (reported_.insert(name).second)
        result_.remarks.push_back(remark_of(source, {place, unset_variable_text(name)}));
    }
  }
  if (!value.is_structured()) return;
  for (const auto& item : value.items())
    interpolate_all(item.value(), pointer(place, item.key()), source, variables);
}

Json Loader::load(const std::vector<const Source*>& files, const Scope& scope) {
  Json model = Json::object();
  for (const Source* source : files) {
    const Json file = canonical(*source, scope);
    std::size_t index = 0;
    for (const Json& entry : field_in(file, "include")) {
      model = merged(std::move(model),
                     included(entry, pointer("/include", index++), *source, scope), Document(), "");
    }
    Json own = file;
    own.erase("include");
    if (field_in(file, "services").is_object()) {
      for (const auto& service : own["services"].items()) {
        service.value() = extended(file, service.key(), *source, scope);
        service_variables_.emplace(service.key(), &scope.variables);
      }
    }
    model = merged(std::move(model), own, *source->document, "");
    merged_.push_back(source);
  }
  if (!field_in(model, "services").is_object()) return model;
  // The default comes last, so that it replaces no inherited context.
  for (Json& service : model["services"]) {
    if (field_in(service, "build").is_object())
      service["build"].emplace("context", scope.directory);
  }
  return model;
}

Json Loader::included(const Json& entry, const std::string& place, const Source& source,
                      const Scope& scope) {
  const Json& paths = entry.is_string() ? entry : field_in(entry, "path");
  if (paths.empty() || scope.depth > reference_depth_max) {
    fail(source, place, paths.empty() ? "needs a path" : "is part of a cycle");
    return {};
  }
  const auto path_of = [&](const Json& path) {
    return joined_path(scope.directory, scalar_text(path));
  };
  std::vector<const Source*> files;
  for (const Json& path : paths) {
    files.push_back(open(path_of(path), source, place));
    if (files.back() == nullptr) return {};
  }
  const Json& named = field_in(entry, "project_directory");
  const std::string folder =
      named.is_null() ? joined_path(path_of(paths.front()), "..") : path_of(named);
  std::vector<InputFile> env_files;
  const auto add = [&](const std::string& path, bool is_required) {
    const auto bytes = read(path);
    if (bytes) return env_files.push_back({.name = shown(path), .bytes = *bytes});
    if (is_required || bytes.error().code == Errc::permission)
      fail(source, place, "needs " + bytes.error().context);
  };
  for (const Json& path : field_in(entry, "env_file")) add(path_of(path), true);
  if (env_files.empty()) add(joined_path(folder, ".env"), false);
  Texts& values = scopes_.emplace_back(scope.variables);
  add_env_files(env_files, values);
  return load(files, {.directory = folder, .variables = values, .depth = scope.depth + 1});
}

Json Loader::extended(const Json& file, const std::string& service, const Source& source,
                      const Scope& scope) {
  Json own = field_in(field_in(file, "services"), service);
  const Json reference = field_in(own, "extends");
  if (reference.is_null()) return own;
  own.erase("extends");
  const std::string place = pointer("/services", service);
  const std::string base = scalar_text(field_in(reference, "service"));
  const std::string path = scalar_text(field_in(reference, "file"));
  Scope inner{.directory = scope.directory, .variables = scope.variables, .depth = scope.depth + 1};
  const Source* other = &source;
  Json other_file;
  if (!path.empty()) {
    other = open(joined_path(scope.directory, path), source, place + "/extends");
    if (other == nullptr) return own;
    inner.directory = joined_path(scope.directory, path + "/..");
    other_file = canonical(*other, inner);
  }
  const Json& holder = path.empty() ? file : other_file;
  const bool is_found = field_in(holder, "services").contains(base);
  if (!is_found || scope.depth > reference_depth_max) {
    fail(source, place + "/extends",
         is_found ? "is part of a cycle"
                  : "names '" + base + "', which is no service of " + other->file);
    return own;
  }
  return merged(extended(holder, base, *other, inner), own, *source.document, place);
}

std::string Loader::shown(const std::string& path) const {
  return joined_path(first_.file.substr(0, first_.file.rfind('/') + 1) + ".", path);
}

void Loader::fail(const Source& source, const std::string& place, const std::string& what) {
  const Remark remark = remark_of(source, {place, what});
  const std::string text =
      std::to_string(remark.line) + ":1: " + remark.place + (place.empty() ? "" : " ") + what;
  const auto is_same = [&](const FileError& one) {
    return one.file == source.file && one.what == text;
  };
  if (std::ranges::none_of(result_.errors, is_same))
    result_.errors.push_back({.file = source.file, .what = text});
}

}  // namespace cluster::importing::compose
