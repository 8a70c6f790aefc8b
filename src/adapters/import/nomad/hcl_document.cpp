#include <algorithm>
#include <utility>

#include "adapters/import/nomad/hcl.hpp"

namespace cluster::importing {
namespace {

class HclWriter {
 public:
  HclWriter(const HclBody& file, const HclSources& sources) : evaluator_(file, sources) {}

  HclDocument write(const HclBody& file) {
    builder_.open_object(1);
    write_body(file, "");
    builder_.close();
    return {.document = builder_.take(), .problems = std::move(problems_)};
  }

 private:
  Result<Json> evaluated(const HclExpression& expression, const std::string& place) {
    auto value = evaluator_.evaluate(expression);
    for (std::string& what : evaluator_.take_missing()) {
      problems_.push_back(fatal_finding(place, std::move(what)));
    }
    return value;
  }

  // Many jobs have a random value in `meta` only to be deployed again.
  void report(const std::string& place, const Error& error) {
    const bool is_optional = error.code == Errc::unsupported && place.find("/meta/") != place.npos;
    problems_.push_back({.place = place, .what = error.context, .is_fatal = !is_optional});
  }

  void write_body(const HclBody& body, const std::string& place) {
    for (const HclAttribute& attribute : body.attributes) {
      auto value = evaluated(attribute.value, pointer(place, attribute.name));
      builder_.key(attribute.name);
      if (!value) report(pointer(place, attribute.name), value.error());
      builder_.value(value ? *std::move(value) : Json(), attribute.line);
    }
    std::vector<std::string> written;
    for (const HclBlock& block : body.blocks) {
      const std::string& type = type_of(block);
      // These are what other values refer to.
      if (place.empty() && (type == "variable" || type == "locals")) continue;
      if (std::ranges::find(written, type) != written.end()) continue;
      written.push_back(type);
      write_blocks(body, type, block.line, pointer(place, type));
    }
  }

  // dynamic "port" { for_each = ... } stands for blocks of the kind "port".
  static const std::string& type_of(const HclBlock& block) {
    return block.type == "dynamic" && !block.labels.empty() ? block.labels.front() : block.type;
  }

  void write_blocks(const HclBody& body, const std::string& type, int line,
                    const std::string& place) {
    builder_.key(type);
    builder_.open_list(line);
    std::size_t count = 0;
    for (const HclBlock& block : body.blocks) {
      if (type_of(block) != type) continue;
      if (block.type != "dynamic") {
        const Json name = block.labels.empty() ? Json() : Json(block.labels.front());
        write_block(block.body, name, block.line, pointer(place, count++));
      } else {
        write_dynamic(block, place, count);
      }
    }
    builder_.close();
  }

  void write_block(const HclBody& body, const Json& name, int line, const std::string& place) {
    builder_.open_object(line);
    if (!name.is_null()) {
      builder_.key("name");
      builder_.value(name, line);
    }
    write_body(body, place);
    builder_.close();
  }

  void write_dynamic(const HclBlock& block, const std::string& place, std::size_t& count) {
    const auto content = std::ranges::find(block.body.blocks, "content", &HclBlock::type);
    const auto attribute = [&](const char* name) {
      const auto found = std::ranges::find(block.body.attributes, name, &HclAttribute::name);
      return found == block.body.attributes.end() ? nullptr : &found->value;
    };
    const HclExpression* items = attribute("for_each");
    if (content == block.body.blocks.end() || items == nullptr) {
      return problems_.push_back(fatal_finding(place, "needs for_each and content"));
    }
    const auto list = evaluated(*items, place);
    if (!list || !list->is_structured()) {
      return problems_.push_back(
          fatal_finding(place, list ? "has a for_each that is no list" : list.error().context));
    }
    const HclExpression* iterator = attribute("iterator");
    const std::string name = iterator == nullptr ? type_of(block) : iterator->name;
    for (const auto& [key, value] : evaluator_.entries_of(*items, *list)) {
      evaluator_.with(name, {{"key", key}, {"value", value}}, [&] {
        Json label;
        if (const HclExpression* labels = attribute("labels")) {
          const auto all = evaluated(*labels, place);
          if (!all) report(place, all.error());
          if (all && all->is_array() && !all->empty()) label = all->front();
        }
        write_block(content->body, label, block.line, pointer(place, count++));
      });
    }
  }

  HclEvaluator evaluator_;
  DocumentBuilder builder_;
  Findings problems_;
};

}  // namespace

HclDocument evaluate_hcl(const HclBody& file, const HclSources& sources) {
  return HclWriter(file, sources).write(file);
}

}  // namespace cluster::importing
