ARG NODE_IMAGE=node:26-slim
FROM ${NODE_IMAGE}
COPY shop.mjs /shop.mjs
CMD ["node", "/shop.mjs"]
