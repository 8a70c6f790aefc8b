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

const HclBody* declaration_of(const HclBody& file, const std::string& variable) {
  for (const HclBlock& block : file.blocks) {
    if (block.type == "variable" && !block.labels.empty() && block.labels.front() == variable)
      return &block.body;
  }
  return nullptr;
}

// Returns "string" for string and "string", and "list" for list(string).
std::string name_of_type(const HclExpression& type) {
  if (type.kind == Kind::literal && type.value.is_string()) return type.value.get<std::string>();
  return type.name;
}

// A variable without a type has that of its default.
std::string type_of_default(const Json& value) {
  if (value.is_number()) return "number";
  if (value.is_boolean()) return "bool";
  return value.is_structured() ? "any" : "string";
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
  return printed(value.is_number_float() ? hcl_number(value.get<double>()) : value);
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
  if (const auto known = variables_.find(name); known != variables_.end())
    return known->second ? Result<Json>(copy_of(*known->second)) : known->second;
  const HclBody* declaration = declaration_of(file_, name);
  if (declaration == nullptr) {
    missing_.push_back("uses the variable " + name + ", which the file does not declare");
    return Json("${var." + name + "}");
  }
  if (!sources_.texts.contains(name) && !sources_.variables.contains(name) &&
      attribute_of(*declaration, "default") == nullptr) {
    missing_.push_back("needs a value of the variable " + name + ": --var " + name + "=VALUE");
    return Json("${var." + name + "}");
  }
  Result<Json> value = given_value(name, *declaration);
  if (const HclExpression* type = attribute_of(*declaration, "type"); value && type != nullptr)
    value = converted(*std::move(value), *type);
  if (value) {
    variables_.insert_or_assign(name, value);  // Its conditions refer to it.
    if (auto valid = validate(name, *declaration); !valid) value = valid.error();
  }
  // No `try` hides a wrong value, because Nomad checks it before the job.
  if (!value)
    value = Error{Errc::unsupported, "uses the variable " + name + ": " + value.error().context};
  variables_.insert_or_assign(name, value);
  return value;
}

// A text of the user is an expression only if the variable's type is a collection.
Result<Json> HclEvaluator::given_value(const std::string& name, const HclBody& declaration) {
  const HclExpression* otherwise = attribute_of(declaration, "default");
  const auto text = sources_.texts.find(name);
  if (text == sources_.texts.end()) {
    const auto given = sources_.variables.find(name);
    return given != sources_.variables.end() ? copy_of(given->second) : evaluate(*otherwise);
  }
  std::string type = "string";
  if (const HclExpression* declared = attribute_of(declaration, "type")) {
    type = name_of_type(*declared);
  } else if (otherwise != nullptr) {
    const auto usual = evaluate(*otherwise);
    if (usual) type = type_of_default(*usual);
  }
  if (type == "string" || type == "number" || type == "bool")
    return converted(text->second, {.kind = Kind::reference, .name = type});
  const auto expression = parse_hcl_expression(text->second);
  auto value = expression ? evaluate(*expression) : Result<Json>(expression.error());
  if (value && !(expression->kind == Kind::reference || expression->kind == Kind::member))
    return value;
  return hcl_error("'" + text->second + "' is no value of HCL; put texts in quotes");
}

Result<Json> HclEvaluator::converted(Json value, const HclExpression& type) {
  const std::string name = name_of_type(type);
  if (value.is_null() || name == "any") return value;
  if (name == "number") return hcl_to_number(value);
  if (name == "string") {
    const auto text = hcl_text(value);
    return text ? Result<Json>(Json(*text)) : text.error();
  }
  if (name == "bool") {
    const auto truth = hcl_truth(value);
    return truth ? Result<Json>(Json(*truth)) : truth.error();
  }
  const bool is_list = name == "list" || name == "set" || name == "tuple";
  if (!is_list && name != "map" && name != "object") return hcl_error("its type is not known");
  if (is_list ? !value.is_array() : !value.is_object())
    return hcl_error(printed(value) + " is no " + name);
  if (type.parts.empty()) return value;
  const HclExpression& inner = type.parts.front();
  if (name == "object") {
    Json object = Json::object();
    for (std::size_t i = 0; i + 1 < inner.parts.size(); i += 2) {
      const std::string key = name_of_type(inner.parts[i]);
      if (!value.contains(key)) return hcl_error("its object lacks " + key);
      auto member = converted(std::move(value[key]), inner.parts[i + 1]);
      if (!member) return member;
      object[key] = *std::move(member);
    }
    return object;
  }
  if (name == "tuple" && inner.parts.size() != value.size())
    return hcl_error("its tuple has another length");
  std::size_t index = 0;
  for (Json& item : value) {
    auto one = converted(std::move(item), name == "tuple" ? inner.parts[index++] : inner);
    if (!one) return one;
    item = *std::move(one);
  }
  if (name == "set") return *sets_.insert(hcl_set(std::move(value))).first;
  return value;
}

// A condition that cannot be evaluated here passes, because the value itself is right.
Result<void> HclEvaluator::validate(const std::string& name, const HclBody& declaration) {
  for (const HclBlock& block : declaration.blocks) {
    const HclExpression* condition = attribute_of(block.body, "condition");
    if (block.type != "validation" || condition == nullptr) continue;
    const auto holds = evaluate(*condition);
    if (!holds || *holds != false) continue;
    const HclExpression* message = attribute_of(block.body, "error_message");
    const auto text = message == nullptr ? Result<Json>(Json()) : evaluate(*message);
    return hcl_error(text && text->is_string() ? text->get<std::string>() : name + " is not valid");
  }
  return {};
}

// False if the expression certainly yields a list, which may equal a set.
bool HclEvaluator::may_be_set(const HclExpression& expression, std::size_t depth) const {
  if (expression.kind == Kind::list || expression.kind == Kind::for_list ||
      expression.kind == Kind::each_member)
    return false;
  if (expression.kind == Kind::call)
    return has_word("toset try lookup element coalesce", expression.name);
  if (expression.kind != Kind::member || expression.parts.front().kind != Kind::reference ||
      depth > locals_depth_max)
    return true;
  const std::string_view root = root_of(expression);
  if (const HclBody* declaration =
          root == "var" ? declaration_of(file_, expression.name) : nullptr) {
    const HclExpression* type = attribute_of(*declaration, "type");
    return type != nullptr && name_of_type(*type) == "set";
  }
  for (const HclBlock& block : file_.blocks) {
    const bool is_local = root == "local" && block.type == "locals";
    if (const HclExpression* found = is_local ? attribute_of(block.body, expression.name) : nullptr)
      return may_be_set(*found, depth + 1);
  }
  return true;
}

std::vector<std::pair<Json, Json>> HclEvaluator::entries_of(const HclExpression& expression,
                                                            const Json& collection) const {
  const bool is_set = sets_.contains(collection) && may_be_set(expression, 0);
  std::vector<std::pair<Json, Json>> entries;
  for (auto item = collection.begin(); item != collection.end(); ++item) {
    entries.emplace_back(collection.is_object() ? Json(item.key())
                         : is_set               ? *item
                                                : Json(entries.size()),
                         *item);
  }
  return entries;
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
    return Error{Errc::unsupported,
                 "has an operator '" + sign + "' for a value that only the task knows"};
  }
  if (sign == "==") return Json(*left == *right);
  if (sign == "!=") return Json(*left != *right);
  if (sign == "!" || sign == "&&" || sign == "||") {
    const auto first = hcl_truth(*left);
    const auto second = is_unary ? first : hcl_truth(*right);
    if (!first || !second) return (first ? second : first).error();
    return Json(sign == "!" ? !*first : sign == "&&" ? *first && *second : *first || *second);
  }
  const auto first = hcl_to_number(*left);
  const auto second = hcl_to_number(*right);
  if (!first || !second) return hcl_error("has the operator '" + sign + "' for a text");
  const auto a = first->get<double>();
  const auto b = second->get<double>();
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
    return Error{Errc::unsupported, "depends on a condition that only the task knows"};
  }
  const auto is_true = hcl_truth(*condition);
  if (!is_true) return is_true.error();
  return evaluate(expression.parts[*is_true ? 1 : 2]);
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
      const auto is_kept = last ? hcl_truth(*last) : Result<bool>(last.error());
      if (!is_kept) return void(last = is_kept.error());
      if (!*is_kept) return;
    }
    Result<Json> key = is_list ? Result<Json>(Json()) : evaluate(expression.parts[1]);
    if (!key) return void(last = std::move(key));
    last = evaluate(expression.parts[value_at]);
    if (!last) return;
    if (is_list) return result.push_back(*last);
    const auto name = hcl_text(*key);
    if (!name) return void(last = name.error());
    if (result.contains(*name)) return void(last = hcl_error("has the key " + *name + " twice"));
    result[*name] = *last;
  };
  for (const auto& entry : entries_of(expression.parts.front(), *items)) {
    if (!last) break;
    if (expression.second_name.empty()) {
      with(expression.name, entry.second, add);
    } else {
      with(expression.name, entry.first, [&] { with(expression.second_name, entry.second, add); });
    }
  }
  if (!last) return last;
  return result;
}

Result<Json> HclEvaluator::called(const HclExpression& expression) {
  std::vector<Json> arguments;
  for (const HclExpression& part : expression.parts) {
    auto argument = evaluate(part);
    // These two are for values that may not exist, unlike those that only Nomad can compute.
    const bool is_optional = expression.name == "try" || expression.name == "can";
    if (!argument && is_optional && argument.error().code != Errc::unsupported) continue;
    if (!argument) return argument;
    if (expression.name == "try") return argument;
    const bool is_last = &part == &expression.parts.back();
    if (is_last && !expression.second_name.empty() && argument->is_array()) {
      for (Json& one : *argument) arguments.push_back(std::move(one));
    } else {
      arguments.push_back(*std::move(argument));
    }
  }
  if (expression.name == "try") return hcl_error("has a 'try' whose values all fail");
  if (expression.name == "can") return Json(arguments.size() == expression.parts.size());
  if (expression.name == "file" && sources_.read_file && arguments.size() == 1) {
    const auto path = hcl_text(arguments.front());
    auto text = path ? sources_.read_file(*path) : Result<std::string>(path.error());
    if (!text) return std::move(text).error();
    return Json(*std::move(text));
  }
  auto result = call_hcl_function(expression.name, arguments);
  if (result && expression.name == "toset") sets_.insert(*result);
  return result;
}

}  // namespace cluster::importing
