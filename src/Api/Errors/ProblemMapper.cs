using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using GrainDb.Api.Requests;
using GrainDb.Interfaces.Errors;
using Microsoft.AspNetCore.Http;

namespace GrainDb.Api.Errors;

/// <summary>Converts failures to problem documents.</summary>
internal static class ProblemMapper
{
    public const string ContentType = "application/problem+json";

    /// <summary>Most keys in the document of a conflict. The transaction may conflict on more.</summary>
    public const int MaxConflictKeys = 100;

    private static readonly TimeSpan DefaultRetryAfter = TimeSpan.FromSeconds(1);
    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>
    /// Makes code and outcome consistent: status 503 promises that nothing was applied, and the code
    /// <c>outcome_unknown</c> has the outcome <c>unknown</c>.
    /// </summary>
    public static Failure Normalize(Failure failure)
    {
        var row = ErrorTable.Of(failure.Code);
        if (row.Status == StatusCodes.Status503ServiceUnavailable && failure.Outcome != Outcome.NotApplied)
            return failure with { Code = ErrorCode.OutcomeUnknown };
        if (failure.Code == ErrorCode.OutcomeUnknown && failure.Outcome != Outcome.Unknown)
            return failure with { Outcome = Outcome.Unknown };
        return failure;
    }

    /// <summary>Writes the problem document as the answer. Do not call this after the response has started.</summary>
    /// <param name="status">A status that is more precise than that of the code.</param>
    public static async Task WriteAsync(HttpContext context, Failure failure, int? status = null)
    {
        var normal = Normalize(failure);
        var response = context.Response;
        var body = Serialize(normal, TraceIdOf(context), status);
        response.StatusCode = status ?? ErrorTable.Of(normal.Code).Status;
        response.ContentType = ContentType;
        response.ContentLength = body.Length;
        response.Headers.CacheControl = "no-store";
        if (RetryAfterSeconds(normal) is { } seconds)
            response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
        if (!HttpMethods.IsHead(context.Request.Method))
            await response.Body.WriteAsync(body, context.RequestAborted);
    }

    public static byte[] Serialize(Failure failure, string traceId, int? status = null)
    {
        var row = ErrorTable.Of(failure.Code);
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer, WriterOptions))
        {
            writer.WriteStartObject();
            writer.WriteString("type"u8, $"/problems/{row.Name}");
            writer.WriteString("title"u8, row.Title);
            writer.WriteNumber("status"u8, status ?? row.Status);
            WriteMembers(writer, failure);
            writer.WriteString("traceId"u8, traceId);
            writer.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Writes the members that problem documents and failed results of a batch share, except the status.
    /// </summary>
    public static void WriteMembers(Utf8JsonWriter writer, Failure failure)
    {
        writer.WriteString("detail"u8, failure.Detail);
        writer.WriteString("code"u8, ErrorTable.Of(failure.Code).Name);
        writer.WriteString("outcome"u8, ErrorTable.NameOf(failure.Outcome));
        writer.WriteBoolean("retryable"u8, failure.Retryable);
        if (failure.IsFinal)
            writer.WriteBoolean("final"u8, value: true);
        if (failure.IsUndecidable)
            writer.WriteBoolean("undecidable"u8, value: true);
        if (failure.Code == ErrorCode.VersionMismatch)
        {
            if (failure.CurrentVersion.IsZero)
                writer.WriteNull("currentVersion"u8);
            else
                writer.WriteString("currentVersion"u8, failure.CurrentVersion.ToString());
        }

        if (failure.Code is ErrorCode.SnapshotTooOld or ErrorCode.CursorCompacted && !failure.GcThreshold.IsZero)
            writer.WriteString("gcThreshold"u8, failure.GcThreshold.ToString());
        if (failure.Code == ErrorCode.UntimelyAttempt)
            writer.WriteString("now"u8, Rfc3339.Format(failure.Now));
        if (
            failure.Code == ErrorCode.TransactionConflict
            || (failure.Code == ErrorCode.NotAnInteger && failure.Keys.Count > 0)
        )
            WriteKeys(writer, failure.Keys);
        if (failure.Code == ErrorCode.OutcomeUnknown && failure.Transaction is { } transaction)
            writer.WriteString("txnId"u8, transaction.ToString());
    }

    private static void WriteKeys(Utf8JsonWriter writer, IReadOnlyList<ConflictKey> keys)
    {
        writer.WriteStartArray("keys"u8);
        foreach (var key in keys.Take(MaxConflictKeys))
        {
            writer.WriteStartObject();
            writer.WriteString("keyspace"u8, key.Keyspace);
            JsonValues.WriteKey(writer, key.Key.Span);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    /// <summary>
    /// Returns the value of <c>Retry-After</c> in whole seconds, rounded up; null for codes without it. A transaction
    /// conflict has none: it is over when the client gets the answer, and if all clients waited a whole second, they
    /// would conflict again.
    /// </summary>
    public static long? RetryAfterSeconds(Failure failure)
    {
        if (failure.RetryAfter is null && (!failure.Retryable || failure.Code == ErrorCode.TransactionConflict))
            return null;
        return Math.Max(1, (long)Math.Ceiling((failure.RetryAfter ?? DefaultRetryAfter).TotalSeconds));
    }

    /// <summary>The id of the request's trace. A request without one gets an id at the first call.</summary>
    public static string TraceIdOf(HttpContext context) =>
        Activity.Current?.TraceId.ToHexString()
        ?? (string)(context.Items[typeof(ActivityTraceId)] ??= ActivityTraceId.CreateRandom().ToHexString());
}
