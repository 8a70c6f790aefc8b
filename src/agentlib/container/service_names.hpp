// The names of services in the /etc/hosts of tasks.
//
// `src/agentlib/network/proxy` gives each service an address on this machine, and writes lines such
// as "127.64.0.1 db db.cluster" to one file. The file of each task ends with a copy of them, which
// is kept up to date while the task runs.
#pragma once

#include <string>
#include <vector>

#include "api/wire/monitor_messages.hpp"

namespace cluster::agentlib {

inline constexpr const char* service_names_mark = "# Services of the cluster:\n";
// A line before that mark names the task's project, whose services get their plain names.
inline constexpr const char* project_mark = "# Project: ";

std::string services_directory(const std::string& agent_directory);
std::vector<std::string> all_run_directories(const std::string& agent_directory);

// Returns the path of the file with all lines, which exists once a service has an address.
std::string service_names_file(const std::string& agent_directory);

// Adds the lines to a task's file that ends with the mark. Returns 0 or an errno.
int add_service_names(const std::string& hosts, const std::string& names_file);

// Writes the file with all lines, and brings the files of all tasks up to date. Returns 0 or an
// errno.
int set_service_names(const std::string& agent_directory, const std::string& lines);

// Creates the directory of the record table (agentlib/network/dns/task_zone.hpp), and returns its
// path.
std::string make_dns_directory(const std::string& names_file);
int set_dns_records(const std::string& agent_directory, const std::string& table);

// Stores why ports are not published, in lines "SERVICE JOB REASON". Returns 0 or an errno.
int set_port_problems(const std::string& agent_directory, const std::string& lines);
// Returns the first such reason for the job of this task; empty: there is none.
std::string port_problem_of(const std::string& names_file, const std::string& task);

// Stores what is wrong, in lines "SERVICE REASON", where * stands for all services. Returns 0 or an
// errno.
int set_name_problems(const std::string& agent_directory, const std::string& lines);

// Stores the connections that tasks have opened lately, in lines "SERVICE CONNECTIONS ERRORS".
// Returns 0 or an errno.
int set_service_traffic(const std::string& agent_directory, const std::string& lines);

// Says how clients on this machine reach the service and its instances. For the service "*", it
// returns the traffic of all instead, with the client "*". Reads files.
std::vector<wire::NameRow> names_of_service(const std::string& agent_directory,
                                            const std::string& service);

}  // namespace cluster::agentlib
