using System.Globalization;
using System.Text;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace GrainDb.Api.Errors;

/// <summary>Builds a complete HTTP/1.1 answer with a problem document, which closes the connection.</summary>
internal static class RejectionAnswer
{
    /// <param name="status">Kestrel's status, which is more precise than that of the code.</param>
    /// <param name="withBody">False for HEAD.</param>
    public static byte[] Serialize(Failure failure, int status, string traceId, bool withBody)
    {
        var body = ProblemMapper.Serialize(failure, traceId, status);
        var head = string.Create(
            CultureInfo.InvariantCulture,
            $"HTTP/1.1 {status} {ReasonPhrases.GetReasonPhrase(status)}\r\n"
                + $"Content-Type: {ProblemMapper.ContentType}\r\n"
                + $"{(status == StatusCodes.Status408RequestTimeout ? "Retry-After: 1\r\n" : "")}"
                + $"Content-Length: {body.Length}\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n"
        );
        var headBytes = Encoding.ASCII.GetBytes(head);
        return withBody ? [.. headBytes, .. body] : headBytes;
    }
}
