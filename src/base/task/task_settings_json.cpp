// Converts settings to and from JSON. Everything is derived from the list of fields. The parser's
// exceptions end here.
#include "base/task/task_settings_json.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>
#include <utility>

#include "base/field_json.hpp"
#include "base/task/settings_without_inputs.hpp"
#include "base/task/task_settings_fields.hpp"
#include "base/text/json_text.hpp"
#include "cluster/text.hpp"

namespace cluster {

namespace {

// These read values that are written as one text.
bool read_volume(std::string_view text, VolumeMount& out) {
  // "SOURCE:TARGET[:SIZE][:ro]"
  const std::size_t colon = text.find(':');
  if (colon == text.npos) return false;
  std::string_view source = text.substr(0, colon);
  std::string_view target = text.substr(colon + 1);
  if (target.ends_with(":ro") || target.ends_with(":rw")) {
    out.read_only = target.ends_with('o');
    target.remove_suffix(3);
  }
  if (const std::size_t end = target.find(':'); end != target.npos) {
    if (!fields::read_size(target.substr(end + 1), out.size_max)) return false;
    target = target.substr(0, end);
  }
  if (source.empty() || target.empty()) return false;
  out.kind = source.starts_with('/')    ? VolumeKind::host
             : source.starts_with("./") ? VolumeKind::sandbox
                                        : VolumeKind::persistent;
  if (out.kind == VolumeKind::sandbox) source.remove_prefix(2);
  out.source = source;
  out.target = target;
  return true;
}

bool read_port(std::string_view text, PortMapping& out) {
  // "[NAME=]PORT[/PROTOCOL]"
  if (const std::size_t equals = text.find('='); equals != text.npos) {
    out.name = text.substr(0, equals);
    text.remove_prefix(equals + 1);
  }
  if (const std::size_t slash = text.find('/'); slash != text.npos) {
    out.protocol = text.substr(slash + 1);
    text = text.substr(0, slash);
  }
  return fields::read_number(text, out.port);
}

bool read_published_port(std::string_view text, PublishedPort& out) {
  // "[[ADDRESS:]PORT:]TARGET[/PROTOCOL]"
  if (const std::size_t slash = text.find('/'); slash != text.npos) {
    out.protocol = text.substr(slash + 1);
    text = text.substr(0, slash);
  }
  std::size_t colon = text.rfind(':');
  if (!fields::read_number(text.substr(colon + 1), out.target)) return false;
  if (colon == text.npos) return true;
  text = text.substr(0, colon);
  colon = text.rfind(':');
  if (colon != text.npos) out.address = text.substr(0, colon);
  return text.ends_with(':') || fields::read_number(text.substr(colon + 1), out.port);
}

bool read_alias(std::string_view text, ServiceAlias& out) {
  out.name = text;
  return !text.empty();
}

bool read_limit(std::string_view text, ProcessLimit& out) {
  // One number for both limits.
  out.soft = unlimited_process_limit;
  if (text != "unlimited" && !fields::read_size(text, out.soft)) return false;
  out.hard = out.soft;
  return true;
}

bool read_download(std::string_view text, Download& out) {
  out.url = text;
  return !text.empty();
}

bool read_upload(std::string_view text, Upload& out) {
  // "SOURCE[:PATH]"
  const std::size_t colon = text.rfind(':');
  out.source = text.substr(0, colon);
  if (colon != text.npos) out.path = text.substr(colon + 1);
  return !out.source.empty();
}

bool read_placement(std::string_view text, PlacementRule& out) {
  // "rack spread", "zone is eu-1"
  const std::size_t first = text.find(' ');
  if (first == 0 || first == text.npos) return false;
  out.attribute = text.substr(0, first);
  text.remove_prefix(first + 1);
  const std::size_t second = std::min(text.find(' '), text.size());
  const std::string_view word = text.substr(0, second);
  if (second < text.size()) out.value = text.substr(second + 1);
  const auto& words = Words<PlacementOperator>::all;
  const auto found = std::ranges::find(words, word);
  if (found == words.end()) return false;
  out.rule = static_cast<PlacementOperator>(found - words.begin());
  return true;
}

// Reads an amount as the key `mem` takes it.
bool read_mebibytes(const fields::Json& in, void* out) {
  double& amount = *static_cast<double*>(out);
  if (in.is_number()) amount = in.get<double>();
  if (!in.is_string()) return in.is_number();
  const auto parsed = parse_space(in.get_ref<const std::string&>());
  if (parsed) amount = parsed->to_double();
  return parsed.has_value();
}

template <class T, bool (*read)(std::string_view, T&)>
fields::ShortForm short_form(std::string_view form) {
  return {.shape = &shape_of<T>(), .form = form, .read = [](std::string_view text, void* out) {
            return read(text, *static_cast<T*>(out));
          }};
}

fields::ShortForms short_forms() {
  static const std::array forms{
      fields::ShortForm{.shape = &shape_of<double>(),
                        .form = "a number of MiB, or a size such as \"2GiB\"",
                        .read_any = read_mebibytes,
                        .path = "mem_max"},
      short_form<VolumeMount, read_volume>("\"SOURCE:TARGET\", \"NAME:TARGET:SIZE\" or a table"),
      short_form<PortMapping, read_port>("a port, \"NAME=PORT\" or a table"),
      short_form<PublishedPort, read_published_port>(
          "\"[[ADDRESS:]PORT:]TARGET[/udp]\" or a table"),
      short_form<ServiceAlias, read_alias>("a host name in quotes or a table"),
      short_form<ProcessLimit, read_limit>("a number or a table"),
      short_form<Download, read_download>("a URL in quotes or a table"),
      short_form<Upload, read_upload>("\"SOURCE\", \"SOURCE:PATH\" or a table"),
      short_form<PlacementRule, read_placement>("\"ATTRIBUTE RULE [VALUE]\" or a table")};
  return forms;
}

constexpr std::string_view what_settings = "the settings";

// Replaces the user and password of a URL, and what follows its question mark.
void hide_secrets(std::string& url) {
  const std::size_t scheme = url.find("://");
  if (scheme == std::string::npos) return;
  const std::size_t host = scheme + 3;
  if (const std::size_t query = url.find('?', host); query != std::string::npos) {
    url.replace(query + 1, std::string::npos, "***");
  }
  const std::size_t path = std::min(url.find('/', host), url.size());
  const std::size_t at = url.rfind('@', path);
  if (at != std::string::npos && at > host) url.replace(host, at - host, "***");
}

// Masters convert a job's settings several times on the node thread, so long lists of inputs bypass
// the JSON library. It converts the other settings, with one empty input in the place of the list.
constexpr std::size_t long_inputs_min = 100;
constexpr std::string_view inputs_key = R"("inputs":[)";
constexpr std::string_view empty_input = R"("")";

// True if JSON writes the text as it is.
bool is_verbatim(const std::string& text) {
  static const std::string verbatim = [] {
    std::string all;
    for (char c = ' '; c <= '~'; ++c) {
      if (c != '"' && c != '\\') all += c;
    }
    return all;
  }();
  return std::strspn(text.c_str(), verbatim.c_str()) == text.size();
}

std::string write_with_long_inputs(const TaskSettings& settings) {
  std::string list;
  for (const std::string& input : settings.inputs) {
    if (is_verbatim(input)) {
      list.append("\"").append(input).append("\",");
    } else {
      list.append(printed(fields::Json(input))).append(",");
    }
  }
  list.pop_back();
  TaskSettings others = SettingsWithoutInputs(settings);
  others.inputs.emplace_back();
  std::string json = fields::text_with_newer(others);
  json.replace(json.find(inputs_key) + inputs_key.size(), empty_input.size(), list);
  return json;
}

// Returns none unless `write_with_long_inputs` has written the text, and all inputs are verbatim.
std::optional<TaskSettings> read_with_long_inputs(std::string_view json) {
  const std::size_t key = json.find(inputs_key);
  if (key == json.npos) return std::nullopt;
  const std::size_t first = key + inputs_key.size();
  std::vector<std::string> inputs;
  std::size_t at = first - 1;  // The bracket or comma before the next input.
  do {
    const std::size_t end = json.find('"', at + 2);
    if (end >= json.size() - 1 || json[at + 1] != '"') return std::nullopt;
    if (!is_verbatim(inputs.emplace_back(json.data() + at + 2, end - at - 2))) return std::nullopt;
    at = end + 1;
  } while (json[at] == ',');
  if (json[at] != ']' || inputs.size() < long_inputs_min) return std::nullopt;
  const std::string others =
      std::string(json.substr(0, first)).append(empty_input).append(json.substr(at));
  auto settings = fields::read_with_newer<TaskSettings>(others, what_settings, short_forms());
  // This proves that the list is the setting, and no part of another one.
  if (!settings || !settings->newer.empty() || to_json(*settings) != others) return std::nullopt;
  settings->inputs = std::move(inputs);
  return *std::move(settings);
}

}  // namespace

const std::vector<std::string>& setting_names() {
  static const std::vector<std::string> names = fields::names_of(shape_of<TaskSettings>());
  return names;
}

bool is_default(const TaskSettings& settings) {
  static const TaskSettings plain;
  return settings == plain;
}

std::string to_json(const TaskSettings& settings) {
  const bool is_long = settings.inputs.size() >= long_inputs_min && settings.newer.empty();
  return is_long ? write_with_long_inputs(settings) : fields::text_with_newer(settings);
}

std::string to_shown_json(const TaskSettings& settings) {
  TaskSettings shown = settings;
  hide_secrets(shown.image);
  for (Download& download : shown.downloads) hide_secrets(download.url);
  for (auto& [name, value] : shown.newer) value = "\"***\"";
  return to_json(shown);
}

ReadSettings read_settings(std::string_view json) {
  ReadSettings result;
  auto object = fields::parse_object(json, what_settings);
  if (!object) {
    result.problem = std::move(object).error().context;
    return result;
  }
  if (const auto inputs = object->find("inputs"); inputs != object->end() && inputs->is_array()) {
    for (auto& input : *inputs) {
      if (input.is_number() || input.is_boolean()) input = printed(input);
    }
  }
  fields::Reader reader("setting", fields::Unknown::refuse, short_forms());
  reader.read(*object, result.settings);
  result.place = std::move(reader.place);
  result.problem = std::move(reader.problem);
  return result;
}

Result<TaskSettings> parse_task_settings(std::string_view json) {
  ReadSettings read = read_settings(json);
  if (read.problem.empty()) return std::move(read.settings);
  return Error{Errc::invalid_argument,
               (read.place.empty() ? "" : read.place + ": ") + read.problem};
}

Result<TaskSettings> read_foreign_settings(std::string_view json) {
  if (auto settings = read_with_long_inputs(json)) return *std::move(settings);
  return fields::read_with_newer<TaskSettings>(json, what_settings, short_forms());
}

template const Shape& shape_of<TaskSettings>();

}  // namespace cluster
