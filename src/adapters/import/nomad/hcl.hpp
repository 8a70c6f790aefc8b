// HCL, the language of Nomad's job files: its syntax, and the evaluation of its expressions.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "adapters/import/document.hpp"

namespace cluster::importing {

struct HclExpression {
  enum class Kind : std::uint8_t {
    literal,      // `value`
    text,         // A text whose parts are joined: "a${b}".
    list,         // [a, b]
    object,       // {a = b}: keys and values in turn
    reference,    // `name`
    member,       // parts[0].name
    index,        // parts[0][parts[1]]
    each_member,  // parts[0][*].name; without a name parts[0][*]
    call,         // name(parts)
    unary,        // `name` is the operator
    binary,
    conditional,  // parts[0] ? parts[1] : parts[2]
    for_list,     // [for name, second_name in parts[0] : parts[1] if parts[2]]
    for_object,   // {for name, second_name in parts[0] : parts[1] => parts[2] if parts[3]}
  };
  Kind kind = Kind::literal;
  std::string name{};
  std::string second_name{};
  Json value{};
  std::vector<HclExpression> parts{};
  std::string source{};  // References: as they are written.
};

struct HclAttribute {
  std::string name;
  HclExpression value;
  int line = 1;
};

struct HclBlock;
struct HclBody {
  std::vector<HclAttribute> attributes{};
  std::vector<HclBlock> blocks;  // An initializer would need the complete type.
};

// group "web" { ... }
struct HclBlock {
  std::string type;
  std::vector<std::string> labels{};
  HclBody body{};
  int line = 1;
};

// Errors begin with "LINE:COLUMN: ".
Result<HclBody> parse_hcl(std::string_view text);
Result<HclExpression> parse_hcl_expression(std::string_view text);

// Other files and objects that a file refers to.
struct HclSources {
  std::map<std::string, Json> variables{};  // From the user's files of variables.
  // From the command line and the environment. They come first, and get their variables' types.
  std::map<std::string, std::string> texts{};
  std::function<Result<std::string>(const std::string& path)> read_file{};  // May be missing.
};

// Computes values. What is only known where the task runs stays as "${NOMAD_PORT_http}".
class HclEvaluator {
 public:
  // Both must outlive the evaluator.
  HclEvaluator(const HclBody& file, const HclSources& sources) : file_(file), sources_(sources) {}

  // The error says what is wrong, without a place.
  Result<Json> evaluate(const HclExpression&);
  // Says which variables had no value since the last call. They stay as "${var.NAME}".
  std::vector<std::string> take_missing() { return std::exchange(missing_, {}); }
  // Returns the keys and values of the collection that the expression has yielded.
  std::vector<std::pair<Json, Json>> entries_of(const HclExpression&, const Json& collection) const;
  // Calls `f()` while these names are known.
  template <class F>
  void with(const std::string& name, Json value, F f) {
    names_.emplace_back(name, std::move(value));
    f();
    names_.pop_back();
  }

 private:
  Result<Json> value_of(const HclExpression&);
  Result<Json> text_of(const HclExpression&);
  Result<Json> object_of(const HclExpression&);
  Result<Json> referred(const HclExpression&);
  Result<Json> member_of(const HclExpression&);
  Result<Json> each_member_of(const HclExpression&);
  Result<Json> operation(const HclExpression&);
  Result<Json> chosen(const HclExpression&);
  Result<Json> repeated(const HclExpression&);
  Result<Json> called(const HclExpression&);
  Result<Json> variable(const std::string& name);
  Result<Json> given_value(const std::string& name, const HclBody& declaration);
  Result<Json> converted(Json, const HclExpression& type);
  Result<void> validate(const std::string& name, const HclBody& declaration);
  Result<Json> local(const std::string& name);
  bool may_be_set(const HclExpression&, std::size_t depth) const;
  Json copy_of(const Json&);

  const HclBody& file_;
  const HclSources& sources_;
  std::map<std::string, Json> locals_;
  std::map<std::string, Result<Json>> variables_;
  std::set<Json> sets_;  // JSON has no sets, so this has the lists that were made as sets.
  std::vector<std::string> pending_;  // The locals that are being evaluated.
  std::vector<std::pair<std::string, Json>> names_;
  std::vector<std::string> missing_;
  int level_ = 0;
  std::size_t steps_ = 0;  // Counts evaluated expressions and copied values.
};

// True if the text has a part that is only known where the task runs.
bool has_runtime_part(const Json&);
// "1.5", "true"; the error says that a list is no text.
Result<std::string> hcl_text(const Json&);
Json hcl_number(double);                  // A whole number, if it is one.
Result<Json> hcl_to_number(const Json&);  // Also takes "1.5".
Result<bool> hcl_truth(const Json&);      // Also takes "true".
Json hcl_set(Json list);                  // Sorts it, and drops repetitions.
// Calls a function of HCL: upper("a"). It fails with `unsupported` where Nomad may have a value.
Result<Json> call_hcl_function(const std::string& name, const std::vector<Json>& arguments);

struct HclDocument {
  Document document;
  Findings problems{};  // Attributes that could not be evaluated. The document lacks them.
};

// Evaluates a file. Each kind of block is a list of objects, whose first label is their "name".
HclDocument evaluate_hcl(const HclBody&, const HclSources&);

}  // namespace cluster::importing
