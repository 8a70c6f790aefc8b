#include "api/jobfile/spec_diff.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "api/jobfile/job_toml.hpp"
#include "base/text/json_text.hpp"
#include "base/text/lower_case.hpp"

namespace cluster::jobfile {
namespace {

using SpecValue = nlohmann::ordered_json;

constexpr std::size_t shown_value_max = 240;
constexpr std::size_t shown_context = 40;  // Before the first difference of long values.
constexpr std::size_t random_word_min = 16;

// The outermost key that `content_under` knows decides how the values below it are treated.
enum class FieldContent : std::uint8_t { text, names, values, opaque };

FieldContent content_under(std::string_view key) {
  static constexpr std::string_view names[] = {"after",   "aliases", "allow_from", "depends_on",
                                               "digest",  "image",   "name",       "role",
                                               "secrets", "sha256",  "source",     "target"};
  // All that `hide_values` hides.
  if (key == "env" || key == "environment" || key == "command" || key == "shell" || key == "text" ||
      key == "on_failure" || key == "inputs")
    return FieldContent::values;
  // Other systems' APIs keep whole definitions in notes, with their environments.
  if (key == "notes" || key == "headers") return FieldContent::opaque;
  return std::ranges::count(names, key) > 0 ? FieldContent::names : FieldContent::text;
}

bool mentions_credential(std::string_view text) {
  static constexpr std::string_view words[] = {"auth", "bearer", "cookie", "cred",    "dsn",
                                               "hook", "key",    "pass",   "private", "pw",
                                               "salt", "secret", "token"};
  const std::string lower = lower_case(text);
  return std::ranges::any_of(
      words, [&](std::string_view word) { return lower.find(word) != std::string::npos; });
}

// True if `is_match` for any of the longest parts of `text` without a separator.
bool has_part(std::string_view text, bool (*is_separator)(char),
              bool (*is_match)(std::string_view)) {
  while (!text.empty()) {
    const auto size =
        static_cast<std::size_t>(std::ranges::find_if(text, is_separator) - text.begin());
    if (is_match(text.substr(0, size))) return true;
    text.remove_prefix(std::min(size + 1, text.size()));
  }
  return false;
}

// Finds "USER:PASSWORD@HOST", and URLs with a user or a query.
bool has_login(std::string_view text) {
  const auto is_login = [](std::string_view word) {
    word = word.substr(0, word.rfind("@sha256:"));
    return word.find('@', word.find(':')) != std::string_view::npos ||
           word.find('?', word.find("://")) != std::string_view::npos;
  };
  return has_part(
      text, [](char c) { return c == ' '; }, is_login);
}

bool has_random_word(std::string_view text) {
  const auto is_separator = [](char c) {
    return (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z');
  };
  return has_part(text, is_separator, [](std::string_view word) {
    constexpr std::string_view digits = "0123456789";
    return word.size() >= random_word_min && word.find_first_of(digits) != std::string_view::npos &&
           word.find_first_not_of(digits) != std::string_view::npos;
  });
}

struct FlatField {
  std::string value{};  // As JSON.
  std::string key{};    // The last part of its path.
  FieldContent content = FieldContent::text;
};
using FlatSpec = std::map<std::string, FlatField>;

bool must_hide(const FlatField& field, bool shows_environment) {
  if (field.content == FieldContent::opaque || has_login(field.value)) return true;
  if (field.content == FieldContent::names) return false;
  if (field.content == FieldContent::values && !shows_environment) return true;
  const bool has_text = field.value.find('"') != std::string::npos;
  return has_text && (mentions_credential(field.key) || mentions_credential(field.value) ||
                      has_random_word(field.value));
}

// Names the tables of a list by a key that tells them apart, so that an insertion does not show
// all later ones as changed.
std::vector<std::string> labels_of_tables(const SpecValue& list) {
  std::vector<std::string> labels;
  for (const char* key : {"name", "target", "path"}) {
    for (const SpecValue& table : list) {
      const auto label = table.find(key);
      if (label == table.end() || !label->is_string()) break;
      const auto& text = label->get_ref<const std::string&>();
      if (text.find_first_of("?@") == std::string::npos) labels.push_back(text);
    }
    if (std::set(labels.begin(), labels.end()).size() == list.size()) return labels;
    labels.clear();
  }
  while (labels.size() < list.size()) labels.push_back(std::to_string(labels.size()));
  return labels;
}

void flatten_value(const SpecValue& value, const std::string& path, FlatField field,
                   FlatSpec& out) {
  if (value.is_object() && !value.empty()) {
    for (const auto& [key, member] : value.items()) {
      const bool is_open = field.content == FieldContent::text;
      flatten_value(member, (path.empty() ? "" : path + ".").append(key),
                    {.key = key, .content = is_open ? content_under(key) : field.content}, out);
    }
  } else if (value.is_array() && !value.empty() && value.front().is_object()) {
    const std::vector<std::string> labels = labels_of_tables(value);
    for (std::size_t i = 0; i < labels.size(); ++i) {
      flatten_value(value[i], path + "[" + labels[i] + "]", field, out);
    }
  } else {
    field.value = printed(value);
    out[path] = std::move(field);
  }
}

FlatSpec flat_spec_of(const ComparedSpec& spec) {
  FlatSpec flat;
  flatten_value(job_table(spec.job, spec.service, spec.schedule), "", {}, flat);
  if (spec.job.stages.size() != 1) return flat;
  // Job files omit defaults, but these are easier to read as two numbers.
  const StageSpec& stage = spec.job.stages.front();
  flat["instances"].value = std::to_string(stage.instances);
  for (const char* name : {"cpus", "mem"}) {
    flat[name].value = stage.resources.scalar(name).to_string();
  }
  return flat;
}

std::string excerpt_of_value(const std::string& value, std::size_t first) {
  const auto character_at = [&](std::size_t at) {
    while (at < value.size() && (static_cast<unsigned char>(value[at]) & 0xc0) == 0x80) ++at;
    return std::min(at, value.size());
  };
  first = character_at(first);
  const std::size_t end = character_at(first + shown_value_max);
  return (first > 0 ? "..." : "") + value.substr(first, end - first) +
         (end < value.size() ? "..." : "");
}

SpecChange change_of_field(const std::string& path, const FlatField& before, const FlatField& after,
                           bool is_hidden) {
  if (is_hidden) {
    const auto hidden = [](const FlatField& field) {
      return field.value.empty() ? "" : "(hidden)";
    };
    return {.field = path, .before = hidden(before), .after = hidden(after), .is_hidden = true};
  }
  std::size_t first = 0;
  if (std::max(before.value.size(), after.value.size()) > shown_value_max) {
    const auto differing = std::ranges::mismatch(before.value, after.value).in1;
    first = static_cast<std::size_t>(differing - before.value.begin());
    first -= std::min(first, shown_context);
  }
  return {.field = path,
          .before = excerpt_of_value(before.value, first),
          .after = excerpt_of_value(after.value, first)};
}

}  // namespace

std::vector<SpecChange> diff_specs(const ComparedSpec* before, const ComparedSpec& after) {
  FlatSpec old_fields = before == nullptr ? FlatSpec() : flat_spec_of(*before);
  FlatSpec new_fields = flat_spec_of(after);
  // A tag may have moved.
  for (const auto& [image, digest] : after.images) {
    if (before == nullptr || digest.empty() || !before->images.contains(image)) continue;
    const std::string path = has_login(image) ? "digest" : "digest[" + image + "]";
    if (const std::string& old = before->images.at(image); !old.empty())
      old_fields[path] = {.value = '"' + old + '"', .content = FieldContent::names};
    new_fields[path] = {.value = '"' + digest + '"', .content = FieldContent::names};
  }
  for (const auto& [path, field] : old_fields) new_fields.try_emplace(path);
  const bool shows_environment =
      after.shows_environment && (before == nullptr || before->shows_environment);
  std::vector<SpecChange> changes;
  for (const auto& [path, field] : new_fields) {
    const FlatField& old = old_fields[path];
    if (old.value == field.value) continue;
    const bool is_hidden =
        !(shows_environment && after.shows_credentials) &&
        (must_hide(old, shows_environment) || must_hide(field, shows_environment));
    changes.push_back(change_of_field(path, old, field, is_hidden));
  }
  return changes;
}

}  // namespace cluster::jobfile
