#include "base/reasons/statement.hpp"

namespace cluster::reasons {

Statement Statement::with(std::string name, std::string value) && {
  if (!value.empty()) reason.values[std::move(name)] = std::move(value);
  return std::move(*this);
}

Error Statement::as(Errc code, Outcome outcome) const { return {code, text, outcome, reason}; }

Statement operator+(Statement statement, std::string_view after) {
  statement.text += after;
  return statement;
}

Statement operator+(std::string_view before, Statement statement) {
  statement.text.insert(0, before);
  return statement;
}

Error reworded(Error error, std::string context) {
  error.context = std::move(context);
  return error;
}

Statement Name::of(std::string text) const {
  if (text.empty()) return {};
  return {std::move(text), {.name = std::string(name)}};
}

Statement fill(Name kind, std::string_view sentence, std::initializer_list<std::string> values) {
  Statement made{.reason = {.name = std::string(kind.name)}};
  for (const std::string& value : values) {
    const std::size_t open = sentence.find('{');
    const std::size_t close = sentence.find('}');
    made.text.append(sentence.substr(0, open)).append(value);
    made.reason.values.emplace(sentence.substr(open + 1, close - open - 1), value);
    sentence.remove_prefix(close + 1);
  }
  made.text += sentence;
  return made;
}

}  // namespace cluster::reasons
