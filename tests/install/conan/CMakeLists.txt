cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES CXX)

find_package(cluster REQUIRED)

add_executable(append ../outside/append.cpp)
target_link_libraries(append PRIVATE cluster::replog)
add_executable(keys ../outside/keys.cpp)
target_link_libraries(keys PRIVATE cluster::registry)
add_executable(place ../outside/place.cpp)
target_link_libraries(place PRIVATE cluster::allocator)
