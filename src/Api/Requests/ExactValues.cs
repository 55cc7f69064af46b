using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Requests;

/// <summary>
/// Whether an answer gives JSON values as text, byte for byte. A parameter or a header asks for that.
/// </summary>
internal static class ExactValues
{
    public const string Parameter = "exact";
    public const string Header = "GrainDb-Exact";

    /// <exception cref="GrainDbException">The parameter or the header is neither true nor false.</exception>
    public static bool AreAsked(HttpContext context, QueryParameters query) =>
        query.Flag(Parameter)
        | Headers.Single(context.Request.Headers, Header) switch
        {
            null or "false" => false,
            "true" => true,
            var other => throw BadInput.Request(
                $"The header {Header} is '{QueryParameters.Shorten(other)}'; it must be true or false."
            ),
        };
}
