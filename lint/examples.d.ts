// environment: node
// The examples' packages are installed only when their tests run, so tsc doesn't see their types.
declare module "ioredis";
declare module "redis";
