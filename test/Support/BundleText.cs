using System.Text;

namespace GrainDb.Support;

/// <summary>Writes and reads bundles by docs/formats/bundle.md, without the product's code.</summary>
public static class BundleText
{
    /// <summary>A request for each head. Each has the body <c>1</c>.</summary>
    public static HttpRequestMessage Post(params IEnumerable<string> heads)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var (number, head) in heads.Select(Encoding.UTF8.GetBytes).Index())
        {
            writer.Write(number);
            writer.Write(head.Length);
            writer.Write(1);
            writer.Write([.. head, (byte)'1']);
        }
        return new(HttpMethod.Post, "/v1/bundle")
        {
            Content = new ByteArrayContent(bytes.ToArray())
            {
                Headers = { ContentType = new("application/vnd.graindb.bundle") },
            },
        };
    }

    /// <summary>Yields the answers as they come, with head and body as one text.</summary>
    public static async IAsyncEnumerable<(int Number, string Text)> ReadAsync(HttpResponseMessage response)
    {
        var body = await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync();
        var prefix = new byte[12];
        while (await body.ReadAtLeastAsync(prefix, prefix.Length, throwOnEndOfStream: false) > 0)
        {
            var text = new byte[BitConverter.ToInt32(prefix, 4) + BitConverter.ToInt32(prefix, 8)];
            await body.ReadExactlyAsync(text);
            yield return (BitConverter.ToInt32(prefix), Encoding.UTF8.GetString(text));
        }
    }

    /// <summary>The statuses, in the order of the requests.</summary>
    public static ValueTask<List<int>> StatusesAsync(HttpResponseMessage response) =>
        ReadAsync(response)
            .OrderBy(answer => answer.Number)
            .Select(answer => int.Parse(answer.Text[..3]))
            .ToListAsync();
}
