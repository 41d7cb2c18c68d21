# Stands in for your service: it answers /health on port 8080.
ARG BASE=busybox:1.37
FROM $BASE
RUN mkdir /www && echo ok >/www/health
CMD ["httpd", "-f", "-p", "8080", "-h", "/www"]
