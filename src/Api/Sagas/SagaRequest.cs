using System.Globalization;
using System.Text.Unicode;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Values;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace GrainDb.Api.Sagas;

internal static class SagaRequest
{
    public const string IdParameter = "id";
    public const string NameParameter = "name";
    public const string StepParameter = "step";
    public const string VersionParameter = "version";
    public const string WaitParameter = "wait";
    public const string FromParameter = "from";
    public const string LimitParameter = "limit";
    public const string CursorParameter = "cursor";
    public const string ActorHeader = "GrainDb-Actor";

    /// <summary>The actor of a command whose client names none.</summary>
    public const string UnnamedActor = "unnamed";

    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    public static string Route(HttpContext context, string name) => (string)context.GetRouteValue(name)!;

    /// <summary>
    /// Reads a JSON body, which the saga store keeps unchanged. So invalid UTF-8 must be refused here, or it would only
    /// fail when it is read.
    /// </summary>
    public static async ValueTask<byte[]> ReadBodyAsync(HttpContext context, int limit, bool isRequired)
    {
        var bytes = isRequired
            ? await JsonBody.ReadBytesAsync(context, limit)
            : await JsonBody.ReadOptionalBytesAsync(context, limit);
        return Utf8.IsValid(bytes) ? bytes : throw BadInput.Request("The body is not UTF-8.");
    }

    public static TimeSpan ReadWait(QueryParameters query) =>
        query.Text(WaitParameter) is { } text
            ? DurationText.Read(WaitParameter, text, TimeSpan.Zero, MaxWait)
            : TimeSpan.Zero;

    public static int ReadVersion(HttpContext context)
    {
        var text = Route(context, VersionParameter);
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version) && version > 0
            ? version
            : throw BadInput.Of(
                HttpMethods.IsGet(context.Request.Method) ? ErrorCode.SagaDefinitionNotFound : ErrorCode.InvalidRequest,
                $"The version is '{QueryParameters.Shorten(text)}'; it must be a whole number from 1."
            );
    }
}
