import type { Allocation } from "@steppe/api-client";
import { to } from "../../address.ts";
import { api } from "../../api/request.ts";
import { useLoaded } from "../../api/use-loaded.ts";
import { bytesText } from "../../bytes.ts";
import { Action } from "../../parts/action.tsx";
import { Problem } from "../../parts/problem.tsx";
import { Table } from "../../parts/table.tsx";
import { Ago } from "../../parts/times.tsx";
import { blobOf, save } from "../../save.ts";
import { COLLECTED, hasEnded, isCollected } from "./ended.ts";
import { fileText } from "./file-text.ts";

interface FilesProps {
  readonly region: string;
  readonly allocation: Allocation;
  readonly path: readonly string[];
}

/** Larger ones are shown from their end, as that is where something happens. */
const SHOWN_BYTES = 256 * 1024;

/** A folder or a file of an allocation's disk. */
export function Files({ region, allocation, path }: FilesProps) {
  const id = allocation.ID;
  const name = `/${path.join("/")}`;
  const query = { path: name };
  const link = (parts: readonly string[]) => to(["allocations", id, "fs", ...parts], { region });
  const loaded = useLoaded(
    `file ${id} ${name}`,
    async (signal) => {
      const options = { id, region, query, signal };
      const stat = await api.call("GET /v1/client/fs/stat/{id}", options);
      if (stat.IsDir) return { stat, files: await api.call("GET /v1/client/fs/ls/{id}", options) };
      const offset = Math.max(stat.Size - SHOWN_BYTES, 0);
      const part = { ...options, query: { ...query, offset, limit: SHOWN_BYTES } };
      const blob = await blobOf(await api.stream("GET /v1/client/fs/readat/{id}", part));
      return { stat, offset, text: fileText(new Uint8Array(await blob.arrayBuffer())) };
    },
    { everyMs: 5000 },
  );
  const { stat, files, text, offset = 0 } = loaded.value ?? {};
  const download = async () => {
    const response = await api.stream("GET /v1/client/fs/cat/{id}", { id, region, query });
    save(await blobOf(response), path.at(-1) ?? "file");
  };
  return (
    <section class="card" aria-label="Files">
      <div class="title">
        <nav aria-label="Path" class="mono">
          <a href={link([])}>allocation directory</a>
          {path.map((part, n) => (
            <span key={path.slice(0, n + 1).join("/")}>
              {" / "}
              <a href={link(path.slice(0, n + 1))}>{part}</a>
            </span>
          ))}
        </nav>
        {stat?.IsDir === false && <Action run={download}>Download</Action>}
      </div>
      {isCollected(allocation, loaded.error) ? (
        <p class="notice">{COLLECTED}</p>
      ) : (
        <Problem of={loaded} what="the files" gone={`${name} has been deleted.`} />
      )}
      {stat && hasEnded(allocation) && <p class="faint">The allocation has ended. These are the files that it left.</p>}
      {files?.length === 0 && <p class="faint">The directory is empty.</p>}
      {text === "" && <p class="faint">The file is empty.</p>}
      {stat?.IsDir === false && text === undefined && <p class="faint">A binary file of {bytesText(stat.Size)}.</p>}
      {files && files.length > 0 && (
        <Table heads={["Name", ">Size", "Mode", "Modified"]}>
          {files
            .toSorted((a, b) => Number(b.IsDir) - Number(a.IsDir) || (a.Name < b.Name ? -1 : 1))
            .map(({ Name, IsDir, Size, FileMode, ModTime }) => (
              <tr key={Name}>
                <td>
                  <a href={link([...path, Name])}>
                    {Name}
                    {IsDir && "/"}
                  </a>
                </td>
                <td class="right">{IsDir ? "" : bytesText(Size)}</td>
                <td>
                  <code>{FileMode}</code>
                </td>
                <td>
                  <Ago ms={Date.parse(ModTime)} />
                </td>
              </tr>
            ))}
        </Table>
      )}
      {text && (
        <>
          {offset > 0 && stat && (
            <p class="faint">
              Showing the last {bytesText(SHOWN_BYTES)} of {bytesText(stat.Size)}.
            </p>
          )}
          <pre class="file">{text}</pre>
        </>
      )}
    </section>
  );
}
