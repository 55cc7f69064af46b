using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>
/// The extension <c>x-variants</c> of an operation: bodies that replace the usual one if the request asks for them.
/// OpenAPI cannot tie a body to a parameter, and a union would burden every ordinary call of a generated client.
/// </summary>
/// <param name="answers">By what the request has: <c>name[=value]</c> in its query, or <c>Header: value</c>.</param>
internal sealed class AnswerVariants(IReadOnlyDictionary<string, OpenApiResponse> answers) : IOpenApiExtension
{
    public const string Name = "x-variants";

    public void Write(IOpenApiWriter writer, OpenApiSpecVersion specVersion)
    {
        writer.WriteStartObject();
        foreach (var (condition, answer) in answers)
        {
            writer.WritePropertyName(condition);
            answer.SerializeAsV31(writer);
        }

        writer.WriteEndObject();
    }
}
