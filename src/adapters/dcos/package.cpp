#include "adapters/dcos/package.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/text/text_template.hpp"

namespace cluster::dcos {
namespace {

constexpr std::size_t rendered_size_max = 1u << 20;
constexpr std::size_t render_steps_max = 100'000;

Json defaults_in(const Json& schema) {
  if (schema.contains("default")) return schema["default"];
  const Json& properties = field_in(schema, "properties");
  if (!properties.is_object()) return nullptr;
  Json all = Json::object();
  for (const auto& [name, property] : properties.items()) {
    if (Json value = defaults_in(property); !value.is_null()) all[name] = std::move(value);
  }
  return all;
}

bool has_type(const Json& value, const Json& type) {
  if (type.is_array())
    return std::any_of(type.begin(), type.end(),
                       [&](const Json& one) { return has_type(value, one); });
  return type.is_null() || type == value.type_name() ||
         (type == "integer" && value.is_number_integer());
}

std::string problem_of_value(const Json& schema, const Json& value) {
  if (const Json& type = field_in(schema, "type"); !has_type(value, type))
    return "must have the type " + printed(type);
  const Json& choices = field_in(schema, "enum");
  if (choices.is_array() && std::count(choices.begin(), choices.end(), value) == 0)
    return "must be one of " + printed(choices);
  if (!value.is_number()) return {};
  if (const Json& least = field_in(schema, "minimum"); least.is_number() && value < least)
    return "must be at least " + printed(least);
  if (const Json& most = field_in(schema, "maximum"); most.is_number() && most < value)
    return "must be at most " + printed(most);
  return {};
}

std::string problem_of_option(const Json& schema, const Json& value, const std::string& place) {
  if (!schema.is_object()) return {};
  if (const std::string problem = problem_of_value(schema, value); !problem.empty())
    return place + ' ' + problem;
  if (!value.is_structured()) return {};
  for (const Json& name : field_in(schema, "required")) {
    if (value.is_object() && name.is_string() && !value.contains(name.get<std::string>()))
      return place + '.' + name.get<std::string>() + " is required";
  }
  for (const auto& [name, item] : value.items()) {
    const Json& inner = value.is_array() ? field_in(schema, "items")
                                         : field_in(field_in(schema, "properties"), name);
    if (inner.is_null() && value.is_object() && field_in(schema, "additionalProperties") == false)
      return place + '.' + name + " is unknown";
    if (std::string problem = problem_of_option(inner, item, place + '.' + name); !problem.empty())
      return problem;
  }
  return {};
}

class JsonRenderer {
 public:
  JsonRenderer(const TextTemplate& parsed, const Json& values)
      : parts_(parsed.parts()), sections_{&values} {}

  Result<std::string> run() {
    if (render(0, parts_.size())) return std::move(out_);
    return Error{Errc::invalid_argument, "the result is larger than 1 MiB, or repeats too much"};
  }

 private:
  using Kind = TemplatePart::Kind;

  bool render(std::size_t begin, std::size_t end) {
    for (std::size_t i = begin; ++steps_ <= render_steps_max && out_.size() <= rendered_size_max;) {
      if (i == end) return true;
      const TemplatePart& part = parts_[i++];
      if (part.kind == Kind::text) {
        out_ += part.text;
      } else if (part.kind == Kind::value) {
        append(find(part.text));
      } else if (!render_section(part, std::exchange(i, part.end))) {
        break;
      }
    }
    return false;
  }

  bool render_section(const TemplatePart& part, std::size_t begin) {
    const Json& value = find(part.text);
    const bool is_false =
        value.is_null() || value == false || value == Json("") || value == Json::array();
    if (is_false != (part.kind == Kind::inverted)) return true;
    if (is_false) return render(begin, part.end);
    const auto render_with = [&](const Json& item) {
      sections_.push_back(&item);
      const bool fits = render(begin, part.end);
      sections_.pop_back();
      return fits;
    };
    return value.is_array() ? std::all_of(value.begin(), value.end(), render_with)
                            : render_with(value);
  }

  const Json& find(const std::string& name) const {
    if (name == "." || name == "..") return *sections_.back();
    for (auto section = sections_.rbegin();; ++section) {
      const Json* value = *section;
      for (std::size_t at = 0; at <= name.size();) {
        const std::size_t dot = std::min(name.find('.', at), name.size());
        value = &field_in(*value, name.substr(at, dot - at));
        at = dot + 1;
      }
      if (!value->is_null() || section + 1 == sections_.rend()) return *value;
    }
  }

  void append(const Json& value) {
    if (value.is_null()) return;
    const std::string text = printed(value);
    out_ += value.is_string() ? text.substr(1, text.size() - 2) : text;
  }

  const std::vector<TemplatePart>& parts_;
  std::vector<const Json*> sections_;
  std::size_t steps_ = 0;
  std::string out_;
};

}  // namespace

std::string Package::name() const { return text_in(definition, "name"); }
std::string Package::version() const { return text_in(definition, "version"); }

Result<Json> complete_options(const Json& schema, const Json& options) {
  if (!options.is_null() && !options.is_object())
    return Error{Errc::invalid_argument, "options must be a JSON object"};
  Json all = defaults_in(schema);
  if (!all.is_object()) all = Json::object();
  if (options.is_object()) all.merge_patch(options);
  const std::string problem = problem_of_option(schema, all, "options");
  if (problem.empty()) return all;
  return Error{Errc::invalid_argument,
               problem + "; `dcos package describe --config` lists the options"};
}

Result<std::string> render_template(std::string_view text, const Json& values) {
  // The parser would replace {{.}} by its section's name, which means the whole list here.
  std::string marked(text);
  for (const char* tag : {"{{.}}", "{{ . }}", "{{&.}}"}) {
    for (auto at = marked.find(tag); at != std::string::npos; at = marked.find(tag, at))
      marked.insert(marked.find('.', at), ".");
  }
  const auto parsed = TextTemplate::parse(marked);
  if (!parsed) return parsed.error();
  return JsonRenderer(*parsed, values).run();
}

Result<Json> render_app(const Package& package, const Json& complete_options) {
  const auto invalid = [&](const std::string& why) {
    return Error{Errc::invalid_argument,
                 "marathon.json.mustache of " + package.name() + ": " + why};
  };
  if (package.app_template.empty()) return invalid("the package has no such file");
  Json values = complete_options;
  values["resource"] = field_in(package.definition, "resource");
  const auto text = render_template(package.app_template, values);
  if (!text) return invalid(text.error().context);
  auto app = parse_json(*text);
  if (!app) return invalid(app.error().context);
  if (!app->is_object()) return invalid("the result must be a JSON object");
  Json& labels = (*app)["labels"];
  if (!labels.is_null() && !labels.is_object()) return invalid("labels must be an object");
  labels["DCOS_PACKAGE_NAME"] = package.name();
  labels["DCOS_PACKAGE_VERSION"] = package.version();
  return app;
}

}  // namespace cluster::dcos
