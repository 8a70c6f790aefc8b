// Measures the costs and delays for a program that embeds a cluster: real processes over loopback
// with real syncs. Prints one JSON line for each figure.
//
//   embed_bench [--only start,takeover,idle,plan,size] [--pieces 12] [--trials 20]
//               [--seconds 20] [--ttl MS] [--dir DIR] [--verbose]
//
// `start`: three processes with empty directories found a cluster; the time until the first put of
// each has been answered. `takeover`: one of three copies is killed; the time until the others have
// started all its pieces, and the time until the pieces are evenly distributed after its return.
// `idle`: the costs of idle copies, and of nodes without shared work. `plan`: the time to
// distribute many pieces. `size`: the growth of the program's file.
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>

#include "bench/embed/node.hpp"
#include "bench/embed/work.hpp"
#include "bench/log/processes.hpp"
#include "bench/run_directory.hpp"

namespace {

struct Settings {
  std::string only = "start,takeover,idle,plan,size";
  std::string directory = std::filesystem::temp_directory_path();
  bench::WorkSettings work;
};

[[noreturn]] void refuse(const std::string& why) {
  std::fprintf(stderr, "embed_bench: %s; the head of embed_bench.cpp lists the options\n",
               why.c_str());
  std::exit(2);
}

Settings parse(int argc, char** argv) {
  Settings settings;
  for (int i = 1; i < argc; ++i) {
    const std::string flag = argv[i];
    if (flag == "--verbose") {
      settings.work.verbose = true;
      continue;
    }
    if (i + 1 == argc) refuse("unknown, or without its value: " + flag);
    const std::string value = argv[++i];
    const double number = std::strtod(value.c_str(), nullptr);
    if (flag == "--only") {
      settings.only = value;
    } else if (flag == "--dir") {
      settings.directory = value;
    } else if (number <= 0) {
      refuse(flag + " takes a number above 0");
    } else if (flag == "--pieces" && number <= 50'000) {
      settings.work.pieces = static_cast<std::uint32_t>(number);
    } else if (flag == "--trials") {
      settings.work.trials = static_cast<int>(number);
    } else if (flag == "--ttl") {
      settings.work.ttl_ms = static_cast<int>(number);
    } else if (flag == "--seconds") {
      settings.work.idle_seconds = number;
    } else {
      refuse("unknown, or too much: " + flag + " " + value);
    }
  }
  return settings;
}

}  // namespace

int main(int argc, char** argv) {
  Settings settings = parse(argc, argv);
  const std::string folder = bench::make_run_directory(settings.directory, "embed_bench");
  bench::clean_up_on_signals(folder);
  auto run = [&](const std::string& name, auto load) {
    if (settings.only.find(name) == std::string::npos) return;
    const std::string directory = folder + "/" + name;
    std::filesystem::create_directories(directory);
    load(directory);
  };
  auto with_work = [&](void (*load)(const bench::WorkSettings&)) {
    return [&settings, load](const std::string& directory) {
      settings.work.directory = directory;
      load(settings.work);
    };
  };
  auto with_nodes = [&](void (*load)(const bench::NodeSettings&)) {
    return [&settings, load](const std::string& directory) {
      load({directory + "/nodes", settings.work.trials, settings.work.idle_seconds});
    };
  };
  run("start", with_nodes(bench::run_start));
  run("takeover", with_work(bench::run_takeover));
  run("idle", with_nodes(bench::run_idle_nodes));
  run("idle", with_work(bench::run_idle_work));
  run("plan", with_work(bench::run_plan));
  run("size", [](const std::string&) { bench::run_size(); });
  std::filesystem::remove_all(folder);
}
