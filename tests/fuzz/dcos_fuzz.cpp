// link: cluster::dcos
// runs: 10000
// Any package and any options are rendered or refused without harm.
//
// The lines of an input are a path, the options, the schema, and the template.
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <vector>

#include "adapters/dcos/built_in.hpp"
#include "adapters/dcos/router.hpp"
#include "adapters/hosting/project_access.hpp"
#include "base/check.hpp"

using namespace cluster;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream input(std::string(reinterpret_cast<const char*>(data), size));
  const auto line = [&] {
    std::string text;
    std::getline(input, text);
    return text;
  };
  const std::string path = line();
  http::HttpRequest request{.path = path, .target = path};
  hosting::take_project(request);
  if (const auto to = dcos::destination_of(request))
    CLUSTER_CHECK(to->target.starts_with('/'), "a forwarded target is a path");
  static_cast<void>(parse_api_setting(path));

  const auto options = json::parse_json(line());
  const auto schema = json::parse_json(line());
  if (!options || !schema) return 0;
  if (const auto all = dcos::complete_options(*schema, *options)) {
    const auto app = dcos::render_app({.app_template = line()}, *all);
    CLUSTER_CHECK(!app || app->contains("labels"), "an app names its package");
  }
  const dcos::Package& postgres = dcos::built_in_packages().back();
  if (const auto all = dcos::complete_options(postgres.definition["config"], *options))
    static_cast<void>(dcos::render_job(postgres, *all));
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  return {"/projects/a/b", R"({"port": 1, "packages": "/a"})", R"(/agent/a/state
{"service": {"name": "a", "cpus": 1, "instances": 2}, "postgres": {"home": "/b"}}
{})",
          R"(/mesos/state
{"a": [1, 2]}
{"required": ["a"], "properties": {"a": {"items": {"minimum": 1}}, "b": {"default": "c"}}}
{"id": "{{b}}{{^c}}d{{/c}}", "cmd": "{{#a}}{{.}}{{/a}}", "args": {{{a}}}, "labels": {} })"};
}
