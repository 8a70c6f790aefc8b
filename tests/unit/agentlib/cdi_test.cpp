// Tests how CDI specifications are read and matched with GPUs. tests/system/test_gpus.py runs them.
#include "agentlib/cdi/cdi_catalog.hpp"
#include "agentlib/extensions/gpu_setup.hpp"
#include "tests/unit/agentlib/cdi_samples.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

TEST_CASE("a GPU gets the CDI device with its file, and the common edits once", "[agentlib][cdi]") {
  const CdiCatalog catalog{.specs = {parse_cdi_spec(cdi_samples::nvidia).value()}};
  const Gpus gpus{
      .all = {{"0", {"/dev/nvidia0"}}, {"1", {"/dev/nvidia1"}}, {"2", {"/dev/nvidia2"}}}};

  const CdiEdits one = edits_for_gpus(catalog, gpus, {"/dev/nvidia1"}).value();
  std::string nodes;
  for (const MountPlan& node : one.nodes) nodes += node.source + " ";
  CHECK(nodes == "/dev/nvidiactl /dev/nvidia1 /dev/dri/card2 ");
  CHECK(one.groups == std::vector<std::uint32_t>{44});
  CHECK(one.mounts.at(0).read_only);
  CHECK(edits_for_gpus(catalog, gpus, {"/dev/nvidia0", "/dev/nvidia1"})->hooks.size() == 1);
  CHECK_THAT(edits_for_gpus(catalog, gpus, {"/dev/nvidia2"}).error().context,
             Catch::Contains("generate it again"));
  CHECK(edits_for_gpus({}, gpus, {"/dev/nvidia2"}).value() == CdiEdits());
}

TEST_CASE("a CDI device with several GPUs is only for a task that has them all",
          "[agentlib][cdi]") {
  CdiCatalog catalog{.specs = {parse_cdi_spec(cdi_samples::nvidia).value()}};
  CHECK(gpus_in_catalog(catalog).all.size() == 2);
  catalog.specs[0].devices.resize(1);
  const Gpus gpus{.all = {{"0", {"/dev/nvidia0"}}, {"1", {"/dev/nvidia1"}}}};
  CHECK(!edits_for_gpus(catalog, gpus, {"/dev/nvidia0"}));
  CHECK(edits_for_gpus(catalog, gpus, {"/dev/nvidia0", "/dev/nvidia1"}));
}

TEST_CASE("a later CDI directory takes precedence, and a broken file is named", "[agentlib][cdi]") {
  TestDirectory first;
  TestDirectory second;
  std::string outdated = cdi_samples::json;
  std::ofstream(first.path() + "/gpu.json") << outdated.replace(outdated.find("/a"), 2, "/z");
  std::ofstream(first.path() + "/broken.yaml") << "cdiVersion: 0.5.0\nkind: [";
  std::ofstream(first.path() + "/README") << "[";
  std::ofstream(second.path() + "/gpu.json") << cdi_samples::json;

  const CdiCatalog catalog = read_cdi_catalog({first.path(), second.path(), first.path() + "/no"});
  CHECK(gpus_in_catalog(catalog) ==
        Gpus{.all = {{"example.com/gpu=0", {"/dev/a"}}, {"example.com/gpu=1", {"/dev/b"}}},
             .shared_files = {"/dev/control"},
             .variable = ""});
  REQUIRE(catalog.problems.size() == 1);
  CHECK_THAT(catalog.problems[0], Catch::Contains("broken.yaml:"));
}

TEST_CASE("CDI edits that cannot be applied are refused with their line", "[agentlib][cdi]") {
  const std::string start =
      "cdiVersion: 1.0.0\nkind: a.com/gpu\ndevices: [{name: a}]\ncontainerEdits: ";
  const std::map<std::string, std::string> cases{
      {"{intelRdt: {closID: a}}", "the field 'intelRdt'"},
      {"{env: [A]}", "a variable must"},
      {R"({env: ["A=\0"]})", "a string has a NUL"},
      {"&loop {env: *loop}", "expected a list"},
      {"{deviceNodes: [{path: dev/a}]}", "path must be"},
      {"{deviceNodes: [{path: /dev/a, permissions: r}]}", "only the permissions"},
      {"{mounts: [{containerPath: /a}]}", "hostPath must be"},
      {"{mounts: [{containerPath: /a, hostPath: /a, options: [suid]}]}", "the mount option"},
      {"{hooks: [{hookName: later, path: /a}]}", "hookName must"},
      {"{hooks: [{hookName: prestart, path: /a, timeout: -1}]}", "expected a number"}};
  for (const auto& [edits, problem] : cases) {
    const auto parsed = parse_cdi_spec(start + edits);
    CHECK_THAT(parsed ? edits : parsed.error().context, Catch::StartsWith("4: " + problem));
  }
}

TEST_CASE("nvidia-modprobe creates a missing device", "[agentlib][cdi]") {
  TestDirectory root;
  CHECK(!ensure_nvidia_device("/dev/nvidia-uvm", root.path()));
  for (const char* name : {"/dev", "/usr/bin"})
    std::filesystem::create_directories(root.path() + name);
  const std::string tool = root.path() + "/usr/bin/nvidia-modprobe";
  std::ofstream(tool) << "#!/bin/sh\n[ \"$*\" = '-u -c 0' ] && : >" << root.path()
                      << "/dev/nvidia-uvm\n";
  std::filesystem::permissions(tool, std::filesystem::perms::owner_all);
  CHECK(ensure_nvidia_device("/dev/nvidia-uvm", root.path()));
}
