#include <algorithm>
#include <cmath>
#include <utility>

#include "adapters/import/nomad/hcl.hpp"

namespace cluster::importing {
namespace {

using Kind = HclExpression::Kind;

constexpr std::size_t hcl_steps_max = 200'000;
constexpr std::size_t locals_depth_max = 64;
// The parser limits one expression, but locals join several.
constexpr int evaluation_levels_max = 200;

bool is_deeper_than(const Json& value, int levels) {
  if (!value.is_structured()) return false;
  return levels == 0 || std::any_of(value.begin(), value.end(), [&](const Json& inner) {
           return is_deeper_than(inner, levels - 1);
         });
}

Error hcl_error(std::string what) { return {Errc::invalid_argument, std::move(what)}; }

std::string runtime_text(const HclExpression& expression) { return "${" + expression.source + "}"; }

// The name with which a reference begins: "var" in var.tag; "" if it begins with something else.
std::string_view root_of(const HclExpression& expression) {
  const HclExpression* at = &expression;
  while (at->kind == Kind::member || at->kind == Kind::index || at->kind == Kind::each_member) {
    at = &at->parts.front();
  }
  return at->kind == Kind::reference ? std::string_view(at->name) : std::string_view();
}

const HclExpression* attribute_of(const HclBody& body, std::string_view name) {
  const auto found = std::ranges::find(body.attributes, name, &HclAttribute::name);
  return found == body.attributes.end() ? nullptr : &found->value;
}

std::size_t size_of(const Json& value) {
  constexpr std::size_t text_part = 64;
  std::size_t size = 1;
  if (value.is_string()) size += value.get_ref<const std::string&>().size() / text_part;
  if (value.is_structured()) {
    for (const Json& item : value) size += size_of(item);
  }
  return size;
}

}  // namespace

bool has_runtime_part(const Json& value) {
  if (value.is_structured()) return std::ranges::any_of(value, has_runtime_part);
  return value.is_string() && value.get_ref<const std::string&>().find("${") != std::string::npos;
}

Result<std::string> hcl_text(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  if (value.is_null()) return hcl_error("a part of the text is null");
  if (value.is_structured()) return hcl_error("a list or an object is no part of a text");
  return marathon::printed(value);
}

// Values that refer to each other twice grow exponentially, so copies count.
Json HclEvaluator::copy_of(const Json& value) {
  steps_ += size_of(value);
  return steps_ > hcl_steps_max ? Json() : value;
}

Result<Json> HclEvaluator::evaluate(const HclExpression& expression) {
  if (++steps_ > hcl_steps_max) return hcl_error("the file takes too long to evaluate");
  if (level_ == evaluation_levels_max) return hcl_error("the values are nested too deeply");
  ++level_;
  Result<Json> value = value_of(expression);
  --level_;
  if (value && is_deeper_than(*value, evaluation_levels_max))
    return hcl_error("the values are nested too deeply");
  return value;
}

Result<Json> HclEvaluator::value_of(const HclExpression& expression) {
  switch (expression.kind) {
    case Kind::literal: return expression.value;
    case Kind::text: return text_of(expression);
    case Kind::list: {
      Json list = Json::array();
      for (const HclExpression& part : expression.parts) {
        auto item = evaluate(part);
        if (!item) return item;
        list.push_back(*std::move(item));
      }
      return list;
    }
    case Kind::object: return object_of(expression);
    case Kind::reference: return referred(expression);
    case Kind::member:
    case Kind::index: return member_of(expression);
    case Kind::each_member: return each_member_of(expression);
    case Kind::call: return called(expression);
    case Kind::unary:
    case Kind::binary: return operation(expression);
    case Kind::conditional: return chosen(expression);
    case Kind::for_list:
    case Kind::for_object: return repeated(expression);
  }
  return Json();
}

Result<Json> HclEvaluator::text_of(const HclExpression& expression) {
  std::string text;
  for (const HclExpression& part : expression.parts) {
    auto value = evaluate(part);
    if (!value) return value;
    // A text that is nothing but a template has the value's own type.
    const bool is_alone = expression.parts.size() == 2 && &part == &expression.parts[1] &&
                          text.empty() && !value->is_null();
    if (is_alone) return value;
    auto its_text = hcl_text(*value);
    if (!its_text) return std::move(its_text).error();
    text += *its_text;
  }
  return Json(std::move(text));
}

Result<Json> HclEvaluator::object_of(const HclExpression& expression) {
  Json object = Json::object();
  for (std::size_t i = 0; i + 1 < expression.parts.size(); i += 2) {
    auto key = evaluate(expression.parts[i]);
    if (!key) return key;
    auto name = hcl_text(*key);
    if (!name) return std::move(name).error();
    auto value = evaluate(expression.parts[i + 1]);
    if (!value) return value;
    object[*name] = *std::move(value);
  }
  return object;
}

Result<Json> HclEvaluator::referred(const HclExpression& expression) {
  const auto known = std::find_if(names_.rbegin(), names_.rend(),
                                  [&](const auto& one) { return one.first == expression.name; });
  if (known != names_.rend()) return copy_of(known->second);
  return Json(runtime_text(expression));
}

Result<Json> HclEvaluator::variable(const std::string& name) {
  for (const HclBlock& block : file_.blocks) {
    const bool is_declared =
        block.type == "variable" && !block.labels.empty() && block.labels.front() == name;
    if (!is_declared) continue;
    const auto given = sources_.variables.find(name);
    if (given != sources_.variables.end()) return copy_of(given->second);
    const HclExpression* otherwise = attribute_of(block.body, "default");
    if (otherwise != nullptr) return evaluate(*otherwise);
    missing_.push_back("needs a value of the variable " + name + ": --var " + name + "=VALUE");
    return Json("${var." + name + "}");
  }
  missing_.push_back("uses the variable " + name + ", which the file does not declare");
  return Json("${var." + name + "}");
}

Result<Json> HclEvaluator::local(const std::string& name) {
  const auto known = locals_.find(name);
  if (known != locals_.end()) return copy_of(known->second);
  if (std::ranges::find(pending_, name) != pending_.end() || pending_.size() > locals_depth_max) {
    return hcl_error("uses local." + name + ", whose value depends on itself");
  }
  for (const HclBlock& block : file_.blocks) {
    const HclExpression* found = block.type == "locals" ? attribute_of(block.body, name) : nullptr;
    if (found == nullptr) continue;
    pending_.push_back(name);
    auto value = evaluate(*found);
    pending_.pop_back();
    if (value) locals_[name] = *value;
    return value;
  }
  return hcl_error("uses local." + name + ", which the file does not define");
}

Result<Json> HclEvaluator::member_of(const HclExpression& expression) {
  const HclExpression& of = expression.parts.front();
  const std::string_view root = root_of(expression);
  const bool is_file_name = root == "var" || root == "local";
  if (of.kind == Kind::reference && is_file_name && expression.kind == Kind::member) {
    return root == "var" ? variable(expression.name) : local(expression.name);
  }
  const bool is_known =
      is_file_name || root.empty() ||
      std::ranges::any_of(names_, [&](const auto& one) { return one.first == root; });
  if (!is_known) return Json(runtime_text(expression));
  auto object = evaluate(of);
  if (!object) return object;
  Json key = expression.name;
  if (expression.kind == Kind::index) {
    auto index = evaluate(expression.parts[1]);
    if (!index) return index;
    key = *std::move(index);
  }
  if (object->is_object()) {
    const auto name = hcl_text(key);
    if (name && object->contains(*name)) return (*object)[*name];
  }
  if (object->is_array() && key.is_number()) {
    const double index = key.get<double>();
    const auto size = static_cast<double>(object->size());
    if (index >= 0 && index < size) return (*object)[static_cast<std::size_t>(index)];
  }
  return hcl_error("uses " + expression.source + ", which does not exist");
}

Result<Json> HclEvaluator::each_member_of(const HclExpression& expression) {
  auto list = evaluate(expression.parts.front());
  if (!list) return list;
  if (!list->is_array()) list = Json::array({*std::move(list)});
  if (expression.name.empty()) return list;
  Json members = Json::array();
  for (const Json& item : *list) {
    if (!item.is_object() || !item.contains(expression.name)) {
      return hcl_error("uses " + expression.source + ", which does not exist");
    }
    members.push_back(item[expression.name]);
  }
  return members;
}

Result<Json> HclEvaluator::operation(const HclExpression& expression) {
  auto left = evaluate(expression.parts.front());
  if (!left) return left;
  const bool is_unary = expression.kind == Kind::unary;
  auto right = is_unary ? Result<Json>(Json(0)) : evaluate(expression.parts[1]);
  if (!right) return right;
  const std::string& sign = expression.name;
  if (has_runtime_part(*left) || has_runtime_part(*right)) {
    return hcl_error("has an operator '" + sign + "' for a value that only the task knows");
  }
  if (sign == "==") return Json(*left == *right);
  if (sign == "!=") return Json(*left != *right);
  const auto is_true = [](const Json& value) { return value == true || value == "true"; };
  if (sign == "!") return Json(!is_true(*left));
  if (sign == "&&") return Json(is_true(*left) && is_true(*right));
  if (sign == "||") return Json(is_true(*left) || is_true(*right));
  // Texts that are numbers count as such.
  const auto number_of = [](const Json& value) {
    Findings problems;
    const Json object = {{"value", value}};
    const double number = ObjectReader(object, "", problems).number("value", 0);
    return problems.empty() && !value.is_null() ? number : std::nan("");
  };
  const double a = number_of(*left);
  const double b = number_of(*right);
  if (std::isnan(a) || std::isnan(b))
    return hcl_error("has the operator '" + sign + "' for a text");
  if (sign == "<") return Json(a < b);
  if (sign == ">") return Json(a > b);
  if (sign == "<=") return Json(a <= b);
  if (sign == ">=") return Json(a >= b);
  const double result = is_unary      ? -a
                        : sign == "+" ? a + b
                        : sign == "-" ? a - b
                        : sign == "*" ? a * b
                        : b == 0      ? std::nan("")
                        : sign == "/" ? a / b
                                      : std::fmod(a, b);
  if (!std::isfinite(result)) return hcl_error("divides by 0, or has a result that is too large");
  return hcl_number(result);
}

Result<Json> HclEvaluator::chosen(const HclExpression& expression) {
  auto condition = evaluate(expression.parts.front());
  if (!condition) return condition;
  if (has_runtime_part(*condition)) {
    return hcl_error("depends on a condition that only the task knows");
  }
  const bool is_true = *condition == true || *condition == "true";
  return evaluate(expression.parts[is_true ? 1 : 2]);
}

Result<Json> HclEvaluator::repeated(const HclExpression& expression) {
  const bool is_list = expression.kind == Kind::for_list;
  const std::size_t value_at = is_list ? 1 : 2;
  auto items = evaluate(expression.parts.front());
  if (!items) return items;
  if (!items->is_structured()) return hcl_error("has a 'for' over something that is no list");
  Json result = is_list ? Json::array() : Json::object();
  Result<Json> last = Json();
  const auto add = [&] {
    if (expression.parts.size() > value_at + 1) {
      last = evaluate(expression.parts[value_at + 1]);
      if (!last || *last == false || *last == "false") return;
    }
    Result<Json> key = is_list ? Result<Json>(Json()) : evaluate(expression.parts[1]);
    if (!key) return void(last = std::move(key));
    last = evaluate(expression.parts[value_at]);
    if (!last) return;
    if (is_list) return result.push_back(*last);
    const auto name = hcl_text(*key);
    if (!name) return void(last = name.error());
    result[*name] = *last;
  };
  std::size_t index = 0;
  for (auto item = items->begin(); item != items->end() && last; ++item, ++index) {
    const Json key = items->is_object() ? Json(item.key()) : Json(index);
    if (expression.second_name.empty()) {
      with(expression.name, *item, add);
    } else {
      with(expression.name, key, [&] { with(expression.second_name, *item, add); });
    }
  }
  if (!last) return last;
  return result;
}

Result<Json> HclEvaluator::called(const HclExpression& expression) {
  std::vector<Json> arguments;
  for (const HclExpression& part : expression.parts) {
    auto argument = evaluate(part);
    // These two are for values that may not exist.
    const bool is_optional = expression.name == "try" || expression.name == "can";
    if (!argument && is_optional) continue;
    if (!argument) return argument;
    if (expression.name == "try") return argument;
    const bool is_last = &part == &expression.parts.back();
    if (is_last && !expression.second_name.empty() && argument->is_array()) {
      for (Json& one : *argument) arguments.push_back(std::move(one));
    } else {
      arguments.push_back(*std::move(argument));
    }
  }
  if (expression.name == "can") return Json(arguments.size() == expression.parts.size());
  if (expression.name == "file" && sources_.read_file && arguments.size() == 1) {
    const auto path = hcl_text(arguments.front());
    auto text = path ? sources_.read_file(*path) : Result<std::string>(path.error());
    if (!text) return std::move(text).error();
    return Json(*std::move(text));
  }
  return call_hcl_function(expression.name, arguments);
}

}  // namespace cluster::importing
