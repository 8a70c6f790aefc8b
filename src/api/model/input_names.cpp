// Names the tasks of arrays by their inputs, which may be any text.
#include <algorithm>

#include "api/model/job.hpp"
#include "base/task/array_numbers.hpp"

namespace cluster {
namespace {

std::string shortened_input(std::string text, std::size_t size_max) {
  if (text.size() <= size_max) return text;
  // A UTF-8 character stays whole.
  while (size_max > 0 && (static_cast<unsigned char>(text[size_max]) & 0xc0) == 0x80) --size_max;
  return text.substr(0, size_max) + "...";
}

}  // namespace

std::vector<std::string> inputs_of_stage(const StageSpec& stage) {
  if (stage.settings.array.empty()) return stage.settings.inputs;
  std::vector<std::string> inputs;
  for (const std::uint64_t number : array_numbers(stage.settings.array, stage.instances))
    inputs.push_back(std::to_string(number));
  return inputs;
}

std::string shown_input(const StageSpec* stage, const std::optional<JobRef>& task) {
  if (stage == nullptr || !task || task->index >= stage->instances) return {};
  return shortened_input(input_of(*stage, task->index), 1024);
}

std::string input_note(const StageSpec& stage, std::uint32_t index) {
  if (!is_array(stage)) return {};
  std::string text = shortened_input(input_of(stage, index), 200);
  std::ranges::replace_if(
      text, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }, ' ');
  return stage.settings.array.empty() ? " (input \"" + text + "\")" : " (input " + text + ")";
}

}  // namespace cluster
