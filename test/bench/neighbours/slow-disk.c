/* A library for LD_PRELOAD. While the file named in SLOW_DISK_FLAG exists, each fsync takes two seconds longer. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int delayed(long call, int fd) {
  const char *flag = getenv("SLOW_DISK_FLAG");
  if (flag != NULL && access(flag, F_OK) == 0) sleep(2);
  return syscall(call, fd);
}

int fsync(int fd) { return delayed(SYS_fsync, fd); }
int fdatasync(int fd) { return delayed(SYS_fdatasync, fd); }
