using System.Globalization;
using System.Text.Json.Serialization;
using GrainDb.Api.Errors;
using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>Writes the metadata of <see cref="RouteDocs"/> into the OpenAPI document.</summary>
/// <param name="writers">The serializer contexts that write answers with options of their own.</param>
internal sealed class RouteDocsTransformer(params JsonSerializerContext[] writers) : IOpenApiOperationTransformer
{
    // Every route can refuse a malformed request or its API key, and can fail unexpectedly.
    private static readonly ErrorCode[] EveryRoute =
    [
        ErrorCode.InvalidRequest,
        ErrorCode.Unauthenticated,
        ErrorCode.Forbidden,
        ErrorCode.RateLimited,
        ErrorCode.Internal,
    ];

    public async Task TransformAsync(
        OpenApiOperation operation,
        OpenApiOperationTransformerContext context,
        CancellationToken cancellationToken
    )
    {
        var metadata = context.Description.ActionDescriptor.EndpointMetadata;
        var schemas = new BodySchemas(context, writers, cancellationToken);
        var problem = await ContentOfAsync([new(ProblemMapper.ContentType, typeof(Problem))], schemas);
        if (metadata.OfType<ResponseDoc>().Any())
        {
            operation.Parameters = [.. metadata.OfType<ParameterDoc>().Select(ParameterOf)];
            if (metadata.OfType<BodyDoc>().FirstOrDefault() is { } body)
                operation.RequestBody = new OpenApiRequestBody
                {
                    Description = body.Description,
                    Required = body.Required,
                    Content = await ContentOfAsync(body.Content, schemas),
                };
            operation.Responses = await AnswersOfAsync(metadata, schemas);
            AddErrors(operation.Responses, metadata.OfType<ErrorsDoc>().SelectMany(doc => doc.Codes), problem);
            await AddVariantsAsync(operation, metadata.OfType<VariantDoc>(), schemas);
        }
        else
        {
            // The host mapped this route. The framework documents it from its signature, but its errors are our problem
            // documents.
            operation.Responses ??= [];
            foreach (var response in operation.Responses.Values.OfType<OpenApiResponse>())
            {
                if (response.Content?.ContainsKey(ProblemMapper.ContentType) == true)
                    response.Content = problem;
            }
        }

        operation.Responses["default"] = new OpenApiResponse
        {
            Description = "Another error, such as headers that are too large.",
            Content = problem,
        };
    }

    private static OpenApiParameter ParameterOf(ParameterDoc doc) =>
        new()
        {
            Name = doc.Name,
            In = Enum.Parse<ParameterLocation>(doc.In.ToString()),
            Description = doc.Description,
            Required = doc.Required,
            Schema = new OpenApiSchema { Type = Enum.Parse<JsonSchemaType>(doc.Type.ToString()) },
        };

    private static async Task<OpenApiResponses> AnswersOfAsync(IList<object> metadata, BodySchemas schemas)
    {
        var responses = new OpenApiResponses();
        foreach (var doc in metadata.OfType<ResponseDoc>())
        {
            var response = new OpenApiResponse
            {
                Description = doc.Description,
                Content = doc.Content is [] ? null : await ContentOfAsync(doc.Content, schemas),
            };
            foreach (var header in metadata.OfType<ResponseHeaderDoc>())
                AddHeader(response, header.Name, header.Description, JsonSchemaType.String);
            responses.Add(StatusKey(doc.Status), response);
        }

        return responses;
    }

    private static void AddErrors(
        OpenApiResponses responses,
        IEnumerable<ErrorCode> codes,
        Dictionary<string, IOpenApiMediaType> problem
    )
    {
        var byStatus = codes
            .Concat(EveryRoute)
            .Distinct()
            .Select(ErrorTable.Of)
            .GroupBy(row => row.Status)
            .OrderBy(group => group.Key);
        foreach (var group in byStatus)
        {
            var response = new OpenApiResponse
            {
                Description = string.Join("; ", group.Select(row => $"{row.Name}: {row.Title}")),
                Content = problem,
            };
            if (group.Any(row => Failure.NotApplied(row.Code, "").Retryable))
                AddHeader(response, "Retry-After", "Seconds to wait.", JsonSchemaType.Integer);
            responses[StatusKey(group.Key)] = response;
        }
    }

    private static async Task AddVariantsAsync(
        OpenApiOperation operation,
        IEnumerable<VariantDoc> docs,
        BodySchemas schemas
    )
    {
        var variants = new Dictionary<string, OpenApiResponse>(StringComparer.Ordinal);
        foreach (var doc in docs)
            variants[doc.Condition] = new OpenApiResponse
            {
                Description = doc.Description,
                Content = await ContentOfAsync(doc.Content, schemas),
            };
        if (variants.Count > 0)
            operation.AddExtension(AnswerVariants.Name, new AnswerVariants(variants));
    }

    private static void AddHeader(OpenApiResponse response, string name, string description, JsonSchemaType type)
    {
        response.Headers ??= new Dictionary<string, IOpenApiHeader>(StringComparer.Ordinal);
        response.Headers[name] = new OpenApiHeader
        {
            Description = description,
            Schema = new OpenApiSchema { Type = type },
        };
    }

    private static async Task<Dictionary<string, IOpenApiMediaType>> ContentOfAsync(
        ContentDoc[] docs,
        BodySchemas schemas
    )
    {
        var content = new Dictionary<string, IOpenApiMediaType>(StringComparer.Ordinal);
        foreach (var doc in docs)
            content[doc.MediaType] = new OpenApiMediaType
            {
                Schema = doc.Shapes is []
                    ? new OpenApiSchema { Type = JsonSchemaType.String, Format = "binary" }
                    : await schemas.AnyOfAsync(doc.Shapes),
            };
        return content;
    }

    private static string StatusKey(int status) => status.ToString(CultureInfo.InvariantCulture);
}
