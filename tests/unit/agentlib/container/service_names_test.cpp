// Tests how the names of services reach the /etc/hosts of tasks that run.
#include "agentlib/container/service_names.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

#include "agentlib/container/hosts_file.hpp"
#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "tests/unit/agentlib/support.hpp"

using namespace agent_test;

namespace {

const std::string head = "127.0.0.1 localhost\n";

ino_t file_number(const std::string& path) {
  struct stat info {};
  REQUIRE(::stat(path.c_str(), &info) == 0);
  return info.st_ino;
}

}  // namespace

TEST_CASE("tasks that run learn new names, and keep the file that is mounted",
          "[container][names]") {
  const TestDirectory directory;
  const std::string run = directory.path() + "/tasks/f/t/run";
  const std::string hosts = run + "/hosts";
  const std::string sidecar = run + "/containers/proxy";
  const std::string plain = directory.path() + "/tasks/f/plain/run";
  for (const std::string& path : {sidecar, plain}) std::filesystem::create_directories(path);
  REQUIRE(write_file(run, "hosts", head + service_names_mark, {}) == 0);
  REQUIRE(write_file(sidecar, "hosts", head + service_names_mark, {}) == 0);
  REQUIRE(write_file(plain, "hosts", head, {}) == 0);
  const ino_t number = file_number(hosts);

  // No service has an address yet.
  CHECK(add_service_names(hosts, service_names_file(directory.path())) == 0);
  CHECK(read_file(hosts) == head + service_names_mark);

  REQUIRE(set_service_names(directory.path(), "10.0.0.1 db\n") == 0);
  CHECK(read_file(hosts) == head + service_names_mark + "10.0.0.1 db\n");
  CHECK(read_file(sidecar + "/hosts") == read_file(hosts));
  CHECK(read_file(plain + "/hosts") == head);  // It has only the names that its job gives.
  REQUIRE(set_service_names(directory.path(), "10.0.0.1 db\n10.0.0.2 web\n") == 0);
  CHECK(read_file(hosts) == head + service_names_mark + "10.0.0.1 db\n10.0.0.2 web\n");
  REQUIRE(set_service_names(directory.path(), "10.9.9.9 db\n") == 0);  // Another block.
  CHECK(read_file(hosts) == head + service_names_mark + "10.9.9.9 db\n");
  CHECK(file_number(hosts) == number);
}

TEST_CASE("names that a task has already keep their address", "[container][names]") {
  const TestDirectory directory;
  const std::string own = head + "10.0.0.5 DB\n" + service_names_mark;
  const std::string run = directory.path() + "/tasks/f/t/run";
  std::filesystem::create_directories(run);
  REQUIRE(write_file(run, "hosts", own, {}) == 0);
  REQUIRE(set_service_names(directory.path(), "10.9.0.1 db db.cluster\n10.9.0.2 web\n") == 0);
  CHECK(read_file(run + "/hosts") == own + "10.9.0.1 db.cluster\n10.9.0.2 web\n");
}

TEST_CASE("the agent does not read a huge file that a task has made", "[container][names]") {
  const TestDirectory directory;
  const std::string run = directory.path() + "/tasks/f/t/run";
  std::filesystem::create_directories(run);
  REQUIRE(write_file(run, "hosts", service_names_mark, {}) == 0);
  std::filesystem::resize_file(run + "/hosts", hosts_size_max + 1);
  CHECK(set_service_names(directory.path(), "10.9.0.1 db\n") == 0);
  CHECK(std::filesystem::file_size(run + "/hosts") == hosts_size_max + 1);
}

TEST_CASE("a task's own name gets the address of its network", "[container][names]") {
  const TestDirectory directory;
  const std::string hosts = directory.path() + "/hosts";
  const std::string before = head + "10.0.0.5 shop-db\n" + hosts_line("127.0.1.1", "db");
  REQUIRE(write_file(directory.path(), "hosts", before + service_names_mark, {}) == 0);
  for (const char* address :
       {"10.87.0.12", "fd00:1234:5678:9abc:def0:1234:5678:9abc", "10.87.0.3"}) {
    REQUIRE(set_address(hosts, address, "db") == 0);
    CHECK(read_file(hosts) ==
          head + "10.0.0.5 shop-db\n" + hosts_line(address, "db") + service_names_mark);
  }
  // A file that an earlier version of the agent has written has no such line.
  REQUIRE(write_file(directory.path(), "hosts", head, {}) == 0);
  REQUIRE(set_address(hosts, "10.87.0.3", "db") == 0);
  CHECK(read_file(hosts) == head + hosts_line("10.87.0.3", "db"));
  CHECK(set_address(directory.path() + "/none", "10.87.0.3", "db") == ENOENT);
}

TEST_CASE("an agent says how its machine leads to a service", "[container][names]") {
  TestDirectory directory;
  CHECK(names_of_service(directory.path(), "db").empty());
  REQUIRE(set_service_names(directory.path(),
                            "# 10.9.0.0/20\n10.9.0.1 db db.cluster\n10.9.0.2 shop.v2.cluster\n"
                            "10.9.0.3 db-0.db db-0 db-0.db.cluster\n") == 0);
  REQUIRE(set_name_problems(directory.path(), "* no rules\ndb port 80 is taken\nweb other\n") == 0);
  CHECK(names_of_service(directory.path(), "db") ==
        std::vector<wire::NameRow>{{"db", "10.9.0.1", "port 80 is taken"},
                                   {"db-0.db", "10.9.0.3", ""},
                                   {"", "", "no rules"}});
  REQUIRE(set_name_problems(directory.path(), "") == 0);
  CHECK(names_of_service(directory.path(), "shop.v2") ==
        std::vector<wire::NameRow>{{"shop.v2", "10.9.0.2", ""}});
}

TEST_CASE("a task may append to its hosts file or lock it", "[container][names]") {
  const TestDirectory directory;
  const std::string run = directory.path() + "/tasks/f/t/run";
  const std::string own = std::string(own_lines_mark) + "192.0.2.1 mine\n";
  const std::string expected = head + service_names_mark + "10.0.0.1 db\n" + own;
  std::filesystem::create_directories(run);
  REQUIRE(write_file(run, "hosts", head + service_names_mark + own, {}) == 0);

  CHECK(set_service_names(directory.path(), "10.0.0.1 db\n") == 0);
  CHECK(read_file(run + "/hosts") == expected);

  for (const int lease : {F_RDLCK, F_WRLCK}) {
    OwnedFile held(::open((run + "/hosts").c_str(), O_RDONLY | O_CLOEXEC));
    REQUIRE(::fcntl(held.get(), F_SETSIG, SIGURG) == 0);  // SIGIO would end this process.
    REQUIRE(::fcntl(held.get(), F_SETLEASE, lease) == 0);
    CHECK(set_service_names(directory.path(), "10.0.0.2 db\n") == 0);
    held.close();
    CHECK(read_file(run + "/hosts") == expected);
  }
}
