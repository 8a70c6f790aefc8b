// A file of another system, as JSON values that know their lines.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/field_reader.hpp"
#include "cluster/result.hpp"

namespace cluster::importing {

using namespace json;
using json::Finding;  // Not `cluster::Finding`.

class Document {
 public:
  // Its marks point into its value, so it can only be moved.
  Document() = default;
  Document(Document&&) = default;
  Document& operator=(Document&&) = default;

  Json value{};

  // Returns the line of a place (a JSON pointer), or of the closest value around it.
  int line_of(std::string_view place) const { return locate(place).line; }
  struct Location {
    int line = 1;
    int depth = 0;  // The number of the place's steps that exist.
  };
  Location locate(std::string_view place) const;
  std::string_view tag_of(const std::string& place) const;  // A tag of YAML: "!reset", or "".

 private:
  friend class DocumentBuilder;
  // The values in the order of the file: a value is followed by those within it.
  struct Mark {
    int line = 1;
    std::uint32_t end = 0;             // The first one that is not within it.
    const std::string* key = nullptr;  // Null: an item of a list.
  };
  std::vector<Mark> marks_;
  std::map<std::string, std::string> tags_;
};

// Makes a document of its parts, in the order in which a parser finds them.
class DocumentBuilder {
 public:
  // Returns false if the values are nested too deeply. Otherwise `close` ends the list or object.
  bool open_list(int line) { return open(Json::array(), line); }
  bool open_object(int line) { return open(Json::object(), line); }
  const Json& close();
  // The next value belongs to this field.
  void key(std::string_view name);
  // The next value has fields that the current object inherits, unless it has them itself.
  void key_of_inherited();
  void tag(std::string_view);  // The next value has it. Tags within lists are dropped.
  void value(Json value, int line);

  bool is_in_object() const { return !levels_.empty() && levels_.back().object->is_object(); }
  std::size_t count() const { return document_.marks_.size(); }
  Document take();

 private:
  struct Level {
    Json* object;  // Or a list.
    std::uint32_t mark;
    Json* slot = nullptr;
    const std::string* key = nullptr;
    std::vector<std::unique_ptr<Json>> inherited{};
  };

  bool open(Json empty, int line);
  Json& next(int line);
  // Ends a value that begins at this mark.
  void complete(std::uint32_t mark);

  Document document_;
  std::deque<Level> levels_;
};

// Errors begin with "LINE:COLUMN: ".
Result<Document> read_json(std::string_view text);
enum class YamlNumbers : std::uint8_t {
  decimal,
  go,  // Programs in Go also read 010, 0x10, +1 and 1_000 as numbers.
};
// A YAML file may contain several documents.
Result<std::vector<Document>> read_yaml(std::string_view text, YamlNumbers = YamlNumbers::decimal);

// "; indent with spaces, ...": advice for a syntax error in this line, from 1. Often "".
std::string advice_for_line(std::string_view text, std::size_t line);

}  // namespace cluster::importing
