# A project of its own, for an installed libcluster: see docs/library/databases.md.
cmake_minimum_required(VERSION 4.4)
project(rocksdb_kv LANGUAGES C CXX)

find_package(cluster REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(rocksdb REQUIRED IMPORTED_TARGET rocksdb)

add_executable(rocksdb_kv main.cpp store.cpp)
target_link_libraries(rocksdb_kv PRIVATE cluster::replog PkgConfig::rocksdb)
