using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Unicode;
using GrainDb.Api.Access;
using GrainDb.Api.Requests;
using GrainDb.Shared.Bundles;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace GrainDb.Api.Bundles;

/// <summary>
/// Gives a part of a bundle the form of a request of its own, so that the usual handlers can answer it.
/// </summary>
internal sealed class BundledRequest : IRequestBodyPipeFeature
{
    private const int Features = 8;
    private const int UsualHeaders = 11;

    private readonly BundlePart _part;
    private readonly AnswerBody _answer = new();

    private BundledRequest(BundlePart part, HttpContext bundle)
    {
        _part = part;
        var features = new FeatureCollection(Features);
        features.Set<IHttpRequestFeature>(Head = ReadHead(part));
        features.Set<IRequestBodyPipeFeature>(this);
        features.Set<IHttpResponseFeature>(new HttpResponseFeature { Headers = new HeaderDictionary(UsualHeaders) });
        features.Set<IHttpResponseBodyFeature>(_answer);
        features.Set(Caller.Of(bundle));
        Context = new DefaultHttpContext(features) { RequestAborted = bundle.RequestAborted };
    }

    public HttpContext Context { get; }

    public IHttpRequestFeature Head { get; }

    public PipeReader Reader => field ??= PipeReader.Create(new ReadOnlySequence<byte>(_part.Body));

    /// <summary>Reads all requests before any of them runs, so a bundle that is refused has no effect.</summary>
    public static List<BundledRequest> ReadAll(ReadOnlyMemory<byte> body, HttpContext bundle)
    {
        var requests = new List<BundledRequest>();
        while (!body.IsEmpty)
        {
            if (requests.Count == BundlePart.MaxCount)
                throw BadInput.Of(
                    ErrorCode.RequestTooLarge,
                    $"The bundle has more than {BundlePart.MaxCount} requests, which is the limit."
                );
            if (BundlePart.LengthOf(body.Span) is not { } length || length > body.Length)
                throw BadInput.Request($"The bundle ends inside a request, after {requests.Count} whole ones.");
            requests.Add(new(BundlePart.Read(body[..length]), bundle));
            body = body[length..];
        }
        return requests;
    }

    /// <param name="output">Gets the part.</param>
    /// <param name="head">A buffer that the answers of a bundle share.</param>
    public void WriteAnswer(PooledBuffer output, PooledBuffer head)
    {
        head.Clear();
        if (!_answer.IsTooLong)
        {
            Utf8.TryWrite(head.GetSpan(), $"{Context.Response.StatusCode}\n", out var written);
            head.Advance(written);
            foreach (var (name, value) in (HeaderDictionary)Context.Response.Headers)
                BundlePart.WriteLine(head, name, ':', value.ToString());
        }
        new BundlePart(_part.Number, head.Written, _answer.Take()).WriteTo(output);
    }

    private static HttpRequestFeature ReadHead(BundlePart part)
    {
        var (request, headers) = (new HttpRequestFeature(), 0);
        var rest = part.Head.Span;
        (request.Method, request.RawTarget) = ReadLine(ref rest, ' ', part.Number);
        while (!rest.IsEmpty)
        {
            if (++headers > RequestLimits.MaxHeaders)
                throw BadInput.Request($"Request {part.Number} has more than {RequestLimits.MaxHeaders} headers.");
            var (name, value) = ReadLine(ref rest, ':', part.Number);
            request.Headers[name] = StringValues.Concat(request.Headers[name], value);
        }
        request.Headers.ContentLength = part.Body.Length;
        return request;
    }

    private static (string Name, string Value) ReadLine(ref ReadOnlySpan<byte> rest, char separator, int number)
    {
        var end = rest.IndexOfAnyExceptInRange((byte)' ', (byte)'~');
        if (end < 0 || rest[end] != '\n' || rest[..end].IndexOf((byte)separator) is not (> 0 and var at))
            throw BadInput.Request(
                $"The head of request {number} is wrong. It needs lines of printable ASCII: "
                    + "METHOD TARGET, and then NAME:VALUE for each header."
            );
        var line = rest[..end];
        rest = rest[(end + 1)..];
        return (Encoding.ASCII.GetString(line[..at]), Encoding.ASCII.GetString(line[(at + 1)..].Trim((byte)' ')));
    }
}
